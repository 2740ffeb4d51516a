using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Blockchain;

/// <summary>
/// The proof of work (Nakamoto, section 4). A timer simulates the time that the search would take. The search has no
/// memory, so the timer keeps running when the tip changes.
/// <code>
/// Idle        --there are requests to mine or confirm--> Searching
/// Searching   --the difficulty changes-----------------> Searching, with a new timer
/// Searching   --the timer fires (Found)----------------> Idle, with a block if there still are such requests
/// </code>
/// </summary>
internal sealed class Mining(
    ReplicaContext context, BlockchainOptions options, BlockTree tree, Pool pool, IWithTimers role)
{
    /// <summary>A chain with this many bytes above the last final block gets no more requests.</summary>
    public const int MaxOpenBytes = 8 << 20;

    /// <summary>Neither does a chain with this many overdue blocks: confirmed ones that still wait for votes.</summary>
    private const int MaxOverdue = 64;

    /// <summary>The difficulty rises by one bit for this many overdue blocks.</summary>
    private const int OverduePerBit = 8;

    private readonly Random _random = context.Random("mining");

    /// <summary>The extra bits of difficulty for which the timer runs. Null while idle.</summary>
    private int? _extraBits;

    /// <summary>The height up to which the blocks of this chain have enough confirmations.</summary>
    public long DeepHeight(BlockId tip) => tip.Height - options.Confirmations + 1;

    /// <summary>
    /// Starts the search, or adjusts its difficulty. Overdue blocks indicate slow links or a partition, where fewer and
    /// heavier blocks cause fewer forks for the same work.
    /// </summary>
    public void Update(BlockId tip)
    {
        var extraBits = (int)Math.Min(Overdue(tip) / OverduePerBit, BlockchainOptions.MaxExtraBits);
        if (_extraBits != extraBits && (_extraBits is not null || NextRequests(tip) is not null))
        {
            _extraBits = extraBits;
            var mean = options.BlockInterval * (context.Members.Length << extraBits);
            role.Timers.StartSingleTimer(Found.Instance, Found.Instance, mean * -Math.Log(1 - _random.NextDouble()));
        }
    }

    /// <summary>The result of the current search; null if no block is needed.</summary>
    public Block? CreateBlock(BlockId tip) => _extraBits is { } extraBits && NextRequests(tip) is { } requests
        ? Block.Mine(tip, context.Self, (byte)(options.Difficulty + extraBits), requests)
        : null;

    /// <summary>Ends the current search, and starts the next one if there is more to mine.</summary>
    public void Restart(BlockId tip)
    {
        _extraBits = null;
        Update(tip);
    }

    /// <summary>The deep blocks that wait for votes, from the oldest one with requests on.</summary>
    private long Overdue(BlockId tip) =>
        tree.Ancestors(tip).LastOrDefault(static block => block.Requests.Count > 0) is { } oldest
            ? Math.Max(0, DeepHeight(tip) - oldest.Parent.Height)
            : 0;

    /// <summary>The requests of the next block; null if there is nothing to mine or to confirm.</summary>
    private List<Request>? NextRequests(BlockId tip)
    {
        var hasRoom = Overdue(tip) < MaxOverdue
            && tree.Ancestors(tip).Sum(static block => (long)block.Size) < MaxOpenBytes;
        var requests = hasRoom && pool.Bytes > 0 ? pool.Next(tree.Requests(tip), options.MaxBatchBytes) : [];
        var deep = DeepHeight(tip);
        return requests.Count > 0
            || tree.Ancestors(tip).Any(block => block.Id.Height > deep && block.Requests.Count > 0)
            ? requests
            : null;
    }

    public sealed record Found : INoSerializationVerificationNeeded
    {
        public static readonly Found Instance = new();
    }
}
