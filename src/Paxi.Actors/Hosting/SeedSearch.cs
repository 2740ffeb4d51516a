using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Discovery;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Hosting;

/// <summary>The network of an embedded replica: the seed nodes and members of its application's Akka.Cluster.</summary>
/// <param name="seeds">The seed nodes other than this one.</param>
internal sealed class SeedSearch(ExtendedActorSystem system, ImmutableArray<Address> seeds, StartMarker marker)
    : IStartNetwork
{
    /// <summary>How many rounds the search waits for Akka.Cluster, which may be unable to form.</summary>
    private const int MembershipRounds = 60;

    /// <summary>How many members are asked at a time for a silent voter. An application may have hundreds.</summary>
    private const int MembersPerSearch = 8;

    private readonly NodeQuestions _questions = new(system, marker);
    private readonly Callers _callers = new(system.Provider);
    private int _roundsWithoutMembers;
    private uint _turn;

    /// <remarks>The application's other nodes may have failed to connect to this one just before it started.</remarks>
    public int ListeningRounds => BootstrapSearch.QuietRounds + _questions.GatedRounds;

    private Cluster Cluster => Cluster.Get(system);

    private IEnumerable<Address> OtherMembers =>
        Cluster.State.Members.Select(static member => member.Address).Except([Cluster.SelfAddress, .. seeds]);

    /// <summary>
    /// Notes the replicas that call while the search runs. A seed node that has restarted forms a new Akka.Cluster, so
    /// only their messages may show that a cluster is running.
    /// </summary>
    public T Listening<T>(Func<T> search)
    {
        system.EventStream.Subscribe(_callers, typeof(AllDeadLetters));
        try
        {
            return search();
        }
        finally
        {
            system.EventStream.Unsubscribe(_callers);
        }
    }

    /// <inheritdoc cref="Membership.NodeSearch"/>
    public void FindMembers(IReadOnlyList<Address> known, Action<Address> found)
    {
        if (OtherMembers.Except(known).Chunk(MembersPerSearch).ToArray() is [_, ..] groups)
        {
            Array.ForEach(groups[_turn++ % groups.Length], found);
        }
    }

    /// <remarks>Dedicated seed nodes host no replica, so the other members are asked too.</remarks>
    public async Task<SeedAnswer[]> AskAsync(CancellationToken cancellation)
    {
        var knowsMembers = !Cluster.State.Members.IsEmpty;
        var answers = await AskEachAsync(seeds.Concat(OtherMembers), cancellation).ConfigureAwait(false);
        if (knowsMembers || !Array.Exists(answers, static answer => answer.State == SeedState.NoReplica)
            || _roundsWithoutMembers++ >= MembershipRounds)
        {
            return answers;
        }

        var unknown = new SeedAnswer(Cluster.SelfAddress, SeedState.Starting)
        {
            IsSeed = false,
            Detail = "the members of Akka.Cluster are not known yet",
        };
        return [.. answers, unknown];
    }

    public async Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation) =>
        SeedAnswer.ResultOf(await AskEachAsync(seeds, cancellation).ConfigureAwait(false));

    public async Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation)
    {
        await Task.Delay(isFirst ? TimeSpan.Zero : BootstrapSearch.Round, cancellation).ConfigureAwait(false);
        return SeedAnswer.ResultOf(await AskAsync(cancellation).ConfigureAwait(false));
    }

    public Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation) =>
        _questions.AskAsync(node, claim, cancellation);

    public void Publish(ClusterInfo? own)
    {
        if (own is null)
        {
            marker.Clear();
        }
        else if (own.InitialVoters is not [_])
        {
            // Of two replicas that would each bootstrap alone, the marker lets one go first.
            marker.Publish(own);
        }
    }

    public void Await(IEnumerable<Address> nodes) => marker.Await(nodes);

    public Task EndSearchAsync()
    {
        marker.Set();
        return Task.CompletedTask;
    }

    public string? FindCaller(IReadOnlyCollection<ReplicaAddress> expected) => _callers.Ids
        .Except(expected.Select(static replica => replica.Id)).Order().Select(static id => $"replica {id}")
        .FirstOrDefault();

    private Task<SeedAnswer[]> AskEachAsync(IEnumerable<Address> nodes, CancellationToken cancellation) =>
        Task.WhenAll(nodes.Select(async node =>
            await ProbeAsync(node, null, cancellation).ConfigureAwait(false) with { IsSeed = seeds.Contains(node) }));

    /// <summary>Receives the messages that replicas send to this one before it has started.</summary>
    private sealed class Callers(IActorRefProvider provider) : MinimalActorRef
    {
        private ImmutableHashSet<ReplicaId> _ids = [];

        public IEnumerable<ReplicaId> Ids => Volatile.Read(ref _ids);

        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "paxi-callers";

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is AllDeadLetters { Message: Envelope envelope } && _ids.Count < ClusterInfo.MaxReplicas)
            {
                ImmutableInterlocked.Update(ref _ids, static (ids, id) => ids.Add(id), envelope.From);
            }
        }
    }
}
