namespace Paxi.TestKit.Histories;

/// <summary>
/// The operations of a set of clients, in no particular order. A history is always well formed: every operation has the
/// fields that its kind needs and does not end before it starts, and no client has two operations in progress. An
/// operation with an unknown outcome never ends, and its client may continue after it.
/// </summary>
public sealed class History
{
    /// <summary>Copies the operations and validates them.</summary>
    /// <exception cref="HistoryException">An operation or a client's sequence of them is malformed.</exception>
    public History(IEnumerable<Operation> operations)
    {
        Operations = [.. operations];
        for (int index = 0; index < Operations.Count; index++)
        {
            if (HistoryValidation.Fault(Operations[index]) is { } fault)
            {
                throw new HistoryException(Operations[index].Line, $"{Place(index)}{fault}");
            }
        }

        HistoryValidation.CheckClients(Operations);
    }

    private History(IReadOnlyList<Operation> operations) => Operations = operations;

    /// <summary>All operations, in the order of the file or of the recording.</summary>
    public IReadOnlyList<Operation> Operations { get; }

    /// <summary>Creates a history from operations that a parser has already validated one by one.</summary>
    internal static History FromValidated(List<Operation> operations, bool checkClients)
    {
        if (checkClients)
        {
            HistoryValidation.CheckClients(operations);
        }

        return new History((IReadOnlyList<Operation>)operations);
    }

    private string Place(int index) => Operations[index].Line > 0 ? "" : $"operation {index + 1}: ";
}
