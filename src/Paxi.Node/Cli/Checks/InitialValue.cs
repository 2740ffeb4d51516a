using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.Node.Cli;

/// <summary>Recognizes a violation that a value from before the recording could explain.</summary>
internal static class InitialValue
{
    public const string Assumption = "keys are assumed to start as absent (nil), so if this one had an initial value, "
        + "add a write of that value before the first operation";

    /// <summary>Whether an operation of the fragment found a value before anything in the history wrote it.</summary>
    public static bool MayExplain(History history, CheckReport report)
    {
        var firstFound = new Dictionary<(string Key, string? Value), long>();
        foreach (var operation in report.Fragment.Select(static item => item.Operation))
        {
            foreach (var part in PartsOf(operation))
            {
                var found = (part.Key, Value: part.Swapped == true ? part.Expected : part.Result);
                if (found.Value is not null && operation.End is { } end)
                {
                    firstFound[found] = Math.Min(end, firstFound.GetValueOrDefault(found, end));
                }
            }
        }

        foreach (var operation in history.Operations)
        {
            foreach (var written in PartsOf(operation).Select(static part => (part.Key, part.Value)))
            {
                if (firstFound.TryGetValue(written, out var end) && operation.Ok != false && operation.Start <= end)
                {
                    firstFound.Remove(written);
                }
            }
        }

        return firstFound.Count > 0;
    }

    private static IReadOnlyList<Operation> PartsOf(Operation operation) =>
        operation.Kind == OperationKind.Transaction ? operation.Parts : [operation];
}
