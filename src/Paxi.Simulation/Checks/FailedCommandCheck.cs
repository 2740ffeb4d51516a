using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a command which was reported to its client as failed never takes effect. Only a certain failure may be
/// reported as one, and everything else must be reported as unknown.
/// </summary>
/// <param name="model">Follows the decided commands.</param>
internal sealed class FailedCommandCheck(StoreModel model) : Check
{
    private readonly Dictionary<UInt128, Operation> _failed = [];

    /// <summary>The failed operations, by the key and value that they would have written.</summary>
    private readonly Dictionary<(string Key, string Value), Operation> _values = [];

    public override string Name => "failed means without effect";

    public override string Source =>
        "Herlihy and Wing (1990), section 2; Kingsbury and Alvaro, Elle (VLDB 2020), section 4.1: "
        + "failed and indeterminate operations";

    public override void Answered(ClientAnswer answer)
    {
        var parts = answer.Operation.Kind == OperationKind.Transaction ? answer.Operation.Parts : [answer.Operation];
        foreach (var part in answer.Operation.Ok == true && _failed.Count > 0 ? parts : [])
        {
            if (part.Result is { } value && _values.TryGetValue((part.Key, value), out var write)
                && !model.IsRepeated(part.Key, value))
            {
                Violate(
                    $"client {answer.Operation.Client}'s {answer.Operation.Describe()} finds client {write.Client}'s "
                    + $"{write.Describe()}, which was answered as failed");
            }
        }

        if (answer.Operation.Ok == false && IsUnique(answer.Operation))
        {
            _failed[answer.Body] = answer.Operation;
            foreach (var part in parts.Where(static part => part.Value is not null))
            {
                _values[(part.Key, part.Value!)] = answer.Operation;
            }

            if (model.ResultsOf(answer.Body).Count > 0)
            {
                Violate(
                    $"client {answer.Operation.Client}'s {answer.Operation.Describe()} was answered as failed, "
                    + "and has taken effect");
            }
        }
    }

    internal override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        foreach (var body in effects.IsFirst && _failed.Count > 0 ? effects.Bodies : [])
        {
            if (_failed.TryGetValue(body, out var operation) && IsUnique(operation))
            {
                Violate(
                    $"client {operation.Client}'s {operation.Describe()} was answered as failed, "
                    + $"and takes effect in slot {slot}{In(log)} on {replica}");
            }
        }
    }

    /// <summary>A delete looks like every other delete of its key, and a retry like its first attempt.</summary>
    private bool IsUnique(Operation operation) =>
        (operation.Kind == OperationKind.Transaction ? operation.Parts : [operation])
            .Any(part => part.Value is not null && !model.IsRepeated(part.Key, part.Value));
}
