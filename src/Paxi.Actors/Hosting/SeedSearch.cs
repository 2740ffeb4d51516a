using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Hosting;

/// <summary>The network of an embedded replica: the seed nodes and members of its application's Akka.Cluster.</summary>
/// <param name="seeds">The seed nodes other than this one.</param>
internal sealed class SeedSearch(ExtendedActorSystem system, ImmutableArray<Address> seeds, EmbeddedActors actors)
    : IStartNetwork
{
    /// <summary>How many members are asked at a time for a silent voter. An application may have hundreds.</summary>
    private const int MembersPerSearch = 8;

    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(60);

    private readonly NodeQuestions _questions = new(system);
    private volatile ClusterInfo? _own;
    private IActorRef? _roster;
    private uint _turn;

    private Cluster Cluster => Cluster.Get(system);

    private IEnumerable<Address> OtherMembers =>
        Cluster.State.Members.Select(static member => member.Address).Except([Cluster.SelfAddress, .. seeds]);

    /// <inheritdoc cref="Membership.NodeSearch"/>
    public void FindMembers(IReadOnlyList<Address> known, Action<Address> found)
    {
        if (OtherMembers.Except(known).Chunk(MembersPerSearch).ToArray() is [_, ..] groups)
        {
            Array.ForEach(groups[_turn++ % groups.Length], found);
        }
    }

    /// <remarks>Dedicated seed nodes host no replica, so the other members are asked too.</remarks>
    public Task<SeedAnswer[]> AskAsync(CancellationToken cancellation) =>
        AskEachAsync(seeds.Concat(OtherMembers), cancellation);

    public async Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation) =>
        SeedAnswer.ResultOf(await AskEachAsync(seeds, cancellation).ConfigureAwait(false));

    public async Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation)
    {
        await Task.Delay(isFirst ? TimeSpan.Zero : IStartNetwork.Round, cancellation).ConfigureAwait(false);
        return SeedAnswer.ResultOf(await AskAsync(cancellation).ConfigureAwait(false));
    }

    public Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation) =>
        _questions.AskAsync(node, claim, cancellation);

    public Task PublishAsync(ClusterInfo own)
    {
        _own = own;
        _roster ??= actors.Start(
            WaitingRoster.Props(() => _own), ClusterInfo.ActorName, $"paxi-{ClusterInfo.ActorName}");
        return Task.CompletedTask;
    }

    public Task EndSearchAsync() =>
        Interlocked.Exchange(ref _roster, null)?.GracefulStop(s_stopTimeout) ?? Task.CompletedTask;

    private Task<SeedAnswer[]> AskEachAsync(IEnumerable<Address> nodes, CancellationToken cancellation) =>
        Task.WhenAll(nodes.Select(async node =>
            await ProbeAsync(node, null, cancellation).ConfigureAwait(false) with { IsSeed = seeds.Contains(node) }));
}
