using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Copies the key lists of the sweeps that this replica has missed. A sweep erases a list of deleted keys between two
/// epochs (SweepMessages.cs). A member copies the lists before it adopts a later epoch, and its roles keep serving
/// meanwhile. Peers repeat that epoch while this replica is behind, which causes the retries. A non-member copies the
/// lists that are kept for absent voters before it reports that it is synced, because the joint epoch may serve nothing
/// without it. So every member that reports an epoch can provide its lists.
/// </summary>
internal sealed class MissedSweeps(
    IEpochHost host, IEpochState state, EpochOptions options, IJournalStore store, RoleControl roles)
{
    /// <summary>A page ends with the list that exceeds this size.</summary>
    private const int PageBytes = 1 << 20;

    private const int MaxTimeoutDoublings = 4;

    private Copy? _copy;
    private ReplicaId? _lastSource;

    /// <summary>Whether this is a non-member that lacks lists of its current epoch.</summary>
    public bool AreNeededToJoin => !state.IsNew && !IsMember
        && state.Current.Generation is { SweepId: not 0, SweptEpoch: var swept }
        && SweepRecords.ReadFetched(store).Epoch < swept;

    private bool IsMember => !state.IsNew && state.Current.Members.Contains(state.Self);

    /// <summary>Whether lists must be copied before the epoch is adopted.</summary>
    public bool AreNeededFor(Epoch epoch)
    {
        // Without an ID, there was no sweep, or every voter had to take part in it.
        if (epoch.Generation is not { SweepId: not 0, SweptEpoch: var swept })
        {
            return false;
        }

        // A non-member copies the lists after it has adopted the epoch (FetchToJoin).
        if (!epoch.Members.Contains(state.Self))
        {
            return false;
        }

        // A member has the list if its own epoch includes that sweep, or if it has taken part in the sweep.
        if (IsMember
            && (state.Current.Generation.SweptEpoch == swept || SweepRecords.HasSealOf(store, epoch.Generation)))
        {
            return false;
        }

        return SweepRecords.ReadFetched(store).Epoch < swept;
    }

    /// <summary>Begins or retries the copy of a non-member. If a voter is silent, it asks the next one.</summary>
    public void FetchToJoin()
    {
        if (AreNeededToJoin)
        {
            var voters = state.Current.Voters;
            Fetch(_copy is null ? _lastSource ?? voters[0] : voters[(voters.IndexOf(_copy.Peer) + 1) % voters.Length],
                state.Current);
        }
    }

    /// <summary>Asks the peer that has reported the epoch, unless an answer is still expected.</summary>
    public void Fetch(ReplicaId peer, Epoch epoch)
    {
        if (_copy is not { } copy || IsOutdated(copy))
        {
            // A non-member asks for its last list again, to learn whether the voters still keep it.
            var after = IsMember
                ? Math.Max(SweepRecords.ReadSwept(store), SweepRecords.ReadFetched(store).Epoch)
                : SweepRecords.ReadIndex(store, 0, epoch.Number).LastOrDefault().Previous;
            RequestPage(new Copy(state.Number, epoch, after, peer, host.Now, Doublings: 0));
            return;
        }

        // The longer timeout for the same peer gives the others a turn.
        _copy = copy = epoch.Number > copy.Epoch.Number ? copy with { Epoch = epoch } : copy;
        if (host.Now - copy.AskedAt >= options.RetransmitInterval * ((peer == copy.Peer ? 2 : 1) << copy.Doublings))
        {
            RequestPage(copy with { Peer = peer, Doublings = Math.Min(copy.Doublings + 1, MaxTimeoutDoublings) });
        }
    }

    public void OnRequest(HistoryRequest request)
    {
        var hasLists = IsMember && state.Current.Generation.SweepId != 0;
        if (!hasLists)
        {
            return;
        }

        // This replica must have applied the sweep that the peer needs, and those that the peer has already.
        var swept = SweepRecords.ReadSwept(store);
        if (swept < Math.Max(request.Needed, request.After))
        {
            return;
        }

        // The sessions are read last. Those of a later sweep include all earlier ones.
        var sessions =
            SweepRecords.Find(store, SweepRecords.SessionsKey, static (ref reader) => reader.Raw(reader.Remaining));

        // The peer recognizes the last page by its sessions.
        if (sessions.IsEmpty)
        {
            return;
        }

        var (lists, bytes) = (new List<ErasedList>(), 0);
        foreach (var list in SweepRecords.ReadHistory(store, request.After, swept))
        {
            lists.Add(list);
            if ((bytes += HistoryPage.SizeOf(list)) >= PageBytes)
            {
                host.Send(request.From, new HistoryPage(state.Self, request.After, list.Epoch, lists, default));
                return;
            }
        }

        host.Send(request.From, new HistoryPage(state.Self, request.After, swept, lists, sessions));
    }

    public void OnPage(HistoryPage page)
    {
        if (_copy is not { } copy || IsOutdated(copy) || page.After != copy.After)
        {
            return;
        }

        if (IsMember && !page.IsComplete)
        {
            roles.Deny($"{state.Self} serves no requests, because it has missed sweeps of deleted keys whose lists "
                + "are no longer kept. Stop it, save its keys with `paxi backup FILE --data DIR`, and replace it");
            return;
        }

        List<JournalWrite> writes = [.. ForgetDeleted(page), .. page.Lists.SelectMany(SweepRecords.AddToHistory)];

        // A non-member erases all its keys at a sweep. This record must not make it apply the lists instead.
        if (!page.Sessions.IsEmpty && (copy.Epoch.Number > state.Number || page.UpTo == SweepRecords.ReadSwept(store)))
        {
            writes.Add(SweepRecords.Put(SweepRecords.RecordTable, SweepRecords.FetchedKey, writer =>
            {
                writer.VarInt(page.UpTo);
                writer.Raw(page.Sessions.Span);
            }));
        }

        _copy = copy with { After = page.UpTo, Peer = page.From, AskedAt = host.Now };
        _lastSource = page.From;
        host.Persist(writes, page);
    }

    /// <returns>The epoch to learn, if this was the last page.</returns>
    public Epoch? OnStored(HistoryPage page)
    {
        if (_copy is not { } copy || copy.After != page.UpTo)
        {
            return null;
        }

        if (page.Sessions.IsEmpty || page.UpTo < copy.Epoch.Generation.SweptEpoch)
        {
            RequestPage(copy);
            return null;
        }

        _copy = null;
        return copy.Epoch;
    }

    /// <summary>No voter needs the lists before a gap. A replica that never votes would keep them forever.</summary>
    private IEnumerable<JournalWrite> ForgetDeleted(HistoryPage page)
    {
        var deletedUpTo = page.Lists is [var first, ..] ? first.Previous : page.UpTo;
        return deletedUpTo > page.After
            ? SweepRecords.ReadIndex(store, 0, deletedUpTo).SelectMany(static old => SweepRecords.Forgotten(old.Epoch))
            : [];
    }

    /// <summary>The peers may have deleted a list that this replica has applied in the meantime.</summary>
    private bool IsOutdated(Copy copy) =>
        IsMember && (copy.BeganIn != state.Number || copy.After < SweepRecords.ReadSwept(store));

    private void RequestPage(Copy copy)
    {
        _copy = copy with { AskedAt = host.Now };
        host.Send(copy.Peer, new HistoryRequest(state.Self, copy.After, copy.Epoch.Generation.SweptEpoch));
    }

    /// <param name="BeganIn">This replica's epoch. In another one, a member's copy begins again.</param>
    /// <param name="After">The lists up to this epoch are on the disk, or on their way there.</param>
    private sealed record Copy(long BeganIn, Epoch Epoch, long After, ReplicaId Peer, TimeSpan AskedAt, int Doublings);
}
