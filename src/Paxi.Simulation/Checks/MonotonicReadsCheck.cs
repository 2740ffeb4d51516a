using Paxi.Actors.Commands;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that within a session, a read never returns an older version of a key than the session has already seen, or a
/// version that no replica has executed. This is weaker than linearizability, but it is cheap and names the two
/// operations. Reads in the mode <see cref="ReadMode.Any"/> are not checked.
/// </summary>
/// <param name="model">Orders the versions.</param>
internal sealed class MonotonicReadsCheck(StoreModel model) : Check
{
    private readonly Dictionary<(long Client, string Key), (int Version, Operation What)> _seen = [];

    public override string Name => "monotonic reads";

    public override string Source =>
        "Terry et al., Session Guarantees for Weakly Consistent Replicated Data (1994), section 2: "
        + "Read Your Writes, Monotonic Reads";

    public override void Answered(ClientAnswer answer)
    {
        var operation = answer.Operation;
        if (operation.Ok != true)
        {
            return;
        }

        var parts = operation.Kind == OperationKind.Transaction ? operation.Parts : [operation];
        if (parts.All(part => part.Kind == OperationKind.Get))
        {
            foreach (var part in answer.Mode == ReadMode.Any ? [] : parts)
            {
                CheckRead(operation.Client, part);
            }

            return;
        }

        if (model.ResultsOf(answer.Body) is [var only])
        {
            // Several results would mean identical commands (deletes), which cannot be told apart.
            foreach (var result in only)
            {
                RecordSeen(operation.Client, result.Key, result.Version, operation);
            }
        }
    }

    private void CheckRead(long client, Operation read)
    {
        var (min, earlier) = _seen.GetValueOrDefault((client, read.Key));
        var version = model.VersionOf(read.Key, read.Result, min);
        if (version >= 0)
        {
            RecordSeen(client, read.Key, version, read);
        }
        else if (model.VersionOf(read.Key, read.Result, 0) is >= 0 and var old)
        {
            Violate(
                $"client {client}'s {read.Describe()} is version {old} of the key, older than version {min}, "
                + $"which it had seen by {earlier.Describe()}");
        }
        else
        {
            Violate($"client {client}'s {read.Describe()} is of a write that no replica has executed");
        }
    }

    private void RecordSeen(long client, string key, int version, Operation what)
    {
        if (version >= _seen.GetValueOrDefault((client, key)).Version)
        {
            _seen[(client, key)] = (version, what);
        }
    }
}
