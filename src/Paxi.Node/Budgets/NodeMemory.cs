using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Node.Budgets;

/// <summary>The memory budgets that the HTTP port and the etcd port of one replica share.</summary>
internal sealed class NodeMemory(HeapScale heap)
{
    /// <summary>For the unread bytes of all requests that wait for memory, with a large heap.</summary>
    public const int MaxWaitingRequestBytes = 96 << 20;

    public HeapScale Heap => heap;

    /// <summary>For request bodies, until their commands are answered.</summary>
    public MemoryBudget Requests { get; } = new(heap.Of(64 << 20), heap.Of(MaxWaitingRequestBytes));

    /// <summary>For the request lines and headers of the HTTP port.</summary>
    public MemoryBudget Headers { get; } = new(heap.Of(64 << 20), 0);

    /// <summary>For the results that requests of the HTTP port expect from the store.</summary>
    public MemoryBudget Results { get; } = new(heap.Of(64 << 20), long.MaxValue);

    /// <summary>Replaces <see cref="Results"/> for requests that lack a quorum, so that they block no others.</summary>
    public MemoryBudget CutOffResults { get; } = new(heap.Of(64 << 20), long.MaxValue);

    public QuorumContact Contact { get; init; } = new();

    public MemoryBudget Responses { get; } = new(heap.Of(128 << 20), heap.Of(256 << 20));

    /// <summary>For the changes that watches are sending. A watch holds none while it waits.</summary>
    public MemoryBudget Events { get; } = new(heap.Of(256 << 20), long.MaxValue);

    public NameBudget Names { get; } = new(heap.Of(256 << 20));

    public ResultSizes Sizes { get; } = new();

    public SharedBatches Batches { get; } = new();

    /// <param name="command">Null for a local read.</param>
    public MemoryBudget ResultsOf(Command? command) => IsCutOff(command) ? CutOffResults : Results;

    private bool IsCutOff(Command? command) => command switch
    {
        Scan scan => scan.Mode != ReadMode.Any && Contact.IsCutOff(scan.Range),
        KeyCommand single => Contact.IsCutOff(KeyRange.Of(single.Key)),
        Conditional transaction => transaction.Then.Concat(transaction.Else).Any(IsCutOff),
        _ => false,
    };
}
