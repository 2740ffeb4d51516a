using Paxi.Actors.Journal;
using Paxi.Shared;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Copies the lists of the sweeps that this replica has missed, before it adopts a later epoch as a member. Its roles
/// keep serving meanwhile. A new member copies the lists that are kept for absent voters. So every member that reports
/// an epoch can provide its lists. Peers repeat that report while this replica is behind, which causes the retries.
/// </summary>
internal sealed class MissedSweeps(
    IEpochHost host, IEpochState state, EpochOptions options, IJournalStore store, RoleControl roles)
{
    /// <summary>A page ends with the list that exceeds this size.</summary>
    private const int PageBytes = 1 << 20;

    private const int MaxDoublings = 4;

    private Copy? _copy;

    private bool IsMember => !state.IsNew && state.Current.Members.Contains(state.Self);

    /// <summary>Whether lists must be copied before the epoch is adopted.</summary>
    public bool AreNeededFor(Epoch epoch) =>
        epoch.Generation is { SweepId: not 0, SweptEpoch: var swept } && epoch.Members.Contains(state.Self)
        && !(IsMember
            && (state.Current.Generation.SweptEpoch == swept || SweepRecords.HasSealOf(store, epoch.Generation)))
        && SweepRecords.ReadFetched(store).Epoch < swept;

    /// <summary>Asks the peer that has reported the epoch, unless an answer is still expected.</summary>
    public void Fetch(ReplicaId peer, Epoch epoch)
    {
        if (_copy is not { } copy || IsOutdated(copy))
        {
            var after = IsMember ? Math.Max(SweepRecords.ReadSwept(store), SweepRecords.ReadFetched(store).Epoch) : 0;
            Ask(new Copy(state.Number, epoch, after, peer, host.Now, Doublings: 0));
            return;
        }

        // The longer timeout for the same peer gives the others a turn.
        _copy = copy = epoch.Number > copy.Epoch.Number ? copy with { Epoch = epoch } : copy;
        if (host.Now - copy.AskedAt >= options.RetransmitInterval * ((peer == copy.Peer ? 2 : 1) << copy.Doublings))
        {
            Ask(copy with { Peer = peer, Doublings = Math.Min(copy.Doublings + 1, MaxDoublings) });
        }
    }

    public void OnRequest(HistoryRequest request)
    {
        // The sessions are read last. Those of a later sweep include all earlier ones.
        if (!IsMember || state.Current.Generation.SweepId == 0
            || (SweepRecords.ReadSwept(store) is var swept && swept < Math.Max(request.Needed, request.After))
            || SweepRecords.Find(store, SweepRecords.SessionsKey, static (ref reader) => reader.Raw(reader.Remaining))
                is not { IsEmpty: false } sessions)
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

        List<JournalWrite> writes = [.. page.Lists.SelectMany(SweepRecords.Kept)];
        if (!page.Sessions.IsEmpty)
        {
            writes.Add(SweepRecords.Put(SweepRecords.RecordTable, SweepRecords.FetchedKey, writer =>
            {
                writer.VarInt(page.UpTo);
                writer.Raw(page.Sessions.Span);
            }));
        }

        _copy = copy with { After = page.UpTo, Peer = page.From, AskedAt = host.Now };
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
            Ask(copy);
            return null;
        }

        _copy = null;
        return copy.Epoch;
    }

    /// <summary>The peers may have deleted a list that this replica has applied in the meantime.</summary>
    private bool IsOutdated(Copy copy) =>
        copy.BeganIn != state.Number || (IsMember && copy.After < SweepRecords.ReadSwept(store));

    private void Ask(Copy copy)
    {
        _copy = copy with { AskedAt = host.Now };
        host.Send(copy.Peer, new HistoryRequest(state.Self, copy.After, copy.Epoch.Generation.SweptEpoch));
    }

    /// <param name="BeganIn">This replica's epoch. In another one, the copy begins again.</param>
    /// <param name="After">The lists up to this epoch are on the disk, or on their way there.</param>
    private sealed record Copy(long BeganIn, Epoch Epoch, long After, ReplicaId Peer, TimeSpan AskedAt, int Doublings);
}
