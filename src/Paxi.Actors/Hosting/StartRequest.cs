using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>The nodes through which a replica finds its cluster: its seed nodes, or those of <c>--join</c>.</summary>
/// <param name="Own">The entries that name this node.</param>
internal sealed record SeedNodes(ImmutableArray<Address> All, ImmutableArray<Address> Own)
{
    public bool IsFirst => All is [var first, ..] && Own.Contains(first);

    public ImmutableArray<Address> Others => All.RemoveRange(Own);
}

/// <summary>What a replica finds in its data directory.</summary>
/// <param name="Stored">The epoch in the journal; null if it is empty or damaged.</param>
/// <param name="Saved">The description of the cluster beside the journal; null if there is none.</param>
/// <param name="FitsSettings">Whether the journal opens with the node's own settings.</param>
internal sealed record ReplicaData(JournalState Journal, Epoch? Stored, ClusterInfo? Saved, bool FitsSettings = true)
{
    public static ReplicaData None { get; } = new(JournalState.Empty, Stored: null, Saved: null);
}

/// <summary>What a server or an application knows about its replica before it asks any other node.</summary>
/// <param name="Settings">The node's own settings. A server may inherit others.</param>
internal sealed record StartRequest(PaxiSettings Settings, IProtocol Protocol, ReplicaAddress Self, StartTerms Terms)
{
    /// <summary>Null if <c>paxi.address</c> describes the cluster.</summary>
    public SeedNodes? Seeds { get; init; }

    /// <summary>Read only for a replica with <see cref="Seeds"/>.</summary>
    public ReplicaData Data { get; init; } = ReplicaData.None;

    /// <summary>False for a journal that an application has opened itself.</summary>
    public bool HasDirectory { get; init; } = true;

    /// <summary>The saved description, with only those addresses that the replica may contact.</summary>
    public ClusterInfo? Known { get; init; }

    /// <inheritdoc cref="StartFacts.ListsItself"/>
    public bool ListsItself { get; init; }

    /// <inheritdoc cref="StartFacts.IsJoinRequested"/>
    public bool IsJoinRequested { get; init; }

    /// <summary>The replicas that become voters together, from <c>--with</c> or <c>join-with</c>.</summary>
    public ImmutableArray<ReplicaId> JoinWith { get; init; } = IdSettings.ReadJoinWith(Settings.Section);

    public bool HasMoved => Data.Saved is null || ClusterInfoFile.HasMoved(Data.Saved, Self);

    public StartFacts Facts()
    {
        var facts = new StartFacts { IsServer = Terms.IsServer, IsJoinRequested = IsJoinRequested };
        if (Seeds is null)
        {
            return facts with { ListsCluster = true };
        }

        return facts with
        {
            ListsItself = ListsItself,
            IsFirstSeed = Seeds.IsFirst,
            HasOtherSeeds = !Seeds.Others.IsEmpty,
            NamesProtocol = Settings.Written.HasPath("algorithm"),
            RemovesUnreachable = StartFacts.RemovesUnreachableIn(Settings, Data.Saved),
            Journal = Data.Journal,
            Saved = Data.Saved switch
            {
                null => Data.FitsSettings ? SavedSettings.None : SavedSettings.Lost,
                { HasJoined: true } => SavedSettings.Joined,
                _ => SavedSettings.Own,
            },
        };
    }

    /// <summary>This node's description, without an epoch.</summary>
    public ClusterInfo Describe() => new AddressBook(Settings, Protocol, Self.Id, received: null, Self.Id).Current;
}
