using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks one session guarantee of a protocol that does not order commands, using only what clients see. After its own
/// write, or after a read, a client must not read a version that any client's observations show to be earlier. Reads in
/// the mode <see cref="ReadMode.Any"/> are not checked.
/// </summary>
/// <param name="guarantee">The guarantee to check.</param>
/// <param name="order">The order of versions inferred from all clients' reads. A run's checks share it.</param>
/// <param name="model">Knows what the clients issued.</param>
internal sealed class SessionCheck(SessionGuarantees guarantee, VersionOrder order, StoreModel model) : Check
{
    private readonly Dictionary<(long Client, string Key), (string Value, Operation What)> _seen = [];

    public override string Name =>
        guarantee == SessionGuarantees.MonotonicReads ? "monotonic reads" : "read your writes";

    public override string Source =>
        "Terry et al., Session Guarantees for Weakly Consistent Replicated Data (1994), section 2";

    public override void Answered(ClientAnswer answer)
    {
        var operation = answer.Operation;
        if (operation.Ok != true || operation.Kind is not (OperationKind.Get or OperationKind.Set))
        {
            return;
        }

        var session = (operation.Client, operation.Key);
        if (operation.Kind == OperationKind.Get && answer.Mode != ReadMode.Any)
        {
            if (_seen.TryGetValue(session, out var before))
            {
                Compare(before, operation);
            }

            if (operation.Result is { } found && guarantee == SessionGuarantees.MonotonicReads)
            {
                _seen[session] = (found, operation);
            }
        }
        else if (operation.Value is { } written && guarantee == SessionGuarantees.ReadYourWrites)
        {
            _seen[session] = (written, operation);
        }
    }

    private void Compare((string Value, Operation What) before, Operation read)
    {
        if (read.Result is null)
        {
            // There is no way to know which deletion left the key absent.
            if (!model.WasDeleted(read.Key))
            {
                Violate(
                    $"client {read.Client}'s {read.Describe()} finds nothing after {before.What.Describe()}, "
                    + "and nobody has deleted the key");
            }

            return;
        }

        // A value that was written twice may be both older and newer than another one.
        if (model.IsRepeated(read.Key, before.Value) || model.IsRepeated(read.Key, read.Result))
        {
            return;
        }

        if (order.Add(before.Value, read) is { } contrary)
        {
            Violate(
                $"client {read.Client}'s {read.Describe()} is older than what it had seen by {before.What.Describe()}: "
                    + $"client {contrary.Client}'s {contrary.Describe()} came later");
        }
    }
}
