using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Copies the <see cref="CommitJournal"/> of each other survivor of a lost zone, one chunk at a time. An answer to an
/// earlier start of this replica is valid too, because a survivor deletes no ID during the joint epoch.
/// </summary>
internal sealed class CommitExchange(ReplicaContext context)
{
    private const int IdsPerChunk = 2048;

    /// <summary>The survivors whose next chunk is missing, each with the first ID of that chunk.</summary>
    private readonly OrderedDictionary<ReplicaId, TransactionId> _awaited = [];

    private int _chunksBeingStored;

    /// <summary>Whether the IDs of all survivors are durable here, or this epoch needs none.</summary>
    public bool IsDone => _awaited.Count == 0 && _chunksBeingStored == 0;

    public void Begin()
    {
        if (!CommitJournal.IsExchangedIn(context.Epoch))
        {
            return;
        }

        foreach (var survivor in context.Epoch.Voters.Where(voter => voter != context.Self))
        {
            Request(survivor, first: default);
        }
    }

    /// <summary>Repeats the outstanding requests.</summary>
    public void Repeat()
    {
        foreach (var (survivor, first) in _awaited)
        {
            context.Links.Send(survivor, new CommitsRequest(context.Self, first));
        }
    }

    public void Answer(CommitsRequest request)
    {
        TransactionId[] ids = [.. CommitJournal.Read(context.Store, request.First).Take(IdsPerChunk + 1)];
        context.Links.Send(request.From, ids.Length > IdsPerChunk
            ? new CommitsKnown(context.Self, request.First, ids[..^1], ids[^1])
            : new CommitsKnown(context.Self, request.First, ids, Next: null));
    }

    /// <summary>Stores the chunk if it was asked for. The journal then returns it to the sync role.</summary>
    public void Take(CommitsKnown chunk)
    {
        if (_awaited.TryGetValue(chunk.From, out var first) && first == chunk.First)
        {
            _awaited.Remove(chunk.From);
            _chunksBeingStored++;
            context.Journal.Tell(
                new Persist([.. chunk.Ids.Select(CommitJournal.Put)], chunk), context.Role(WPaxosRoles.Sync));
        }
    }

    public void OnDurable(CommitsKnown chunk)
    {
        _chunksBeingStored--;
        if (chunk.Next is { } next)
        {
            Request(chunk.From, next);
        }
    }

    private void Request(ReplicaId survivor, TransactionId first)
    {
        _awaited[survivor] = first;
        context.Links.Send(survivor, new CommitsRequest(context.Self, first));
    }
}
