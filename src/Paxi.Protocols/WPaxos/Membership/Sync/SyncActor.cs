using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Copies the old voters' state of every object durably to this replica when the quorums change, and then notifies the
/// role <c>epochs</c>. SyncMessages.cs has the protocol and its safety argument. The actor reads only as many voters as
/// necessary, one chunk of each at a time, and adds the others if that takes long. All replicas copy at once, so each
/// table that is not read reduces the load that competes with clients.
/// </summary>
internal sealed class SyncActor : RoleActor
{
    /// <summary>Progress is reported after this many bytes, and at most once per retransmit interval.</summary>
    private const int ProgressBytes = 64 << 10;

    /// <summary>
    /// Progress is ignored after this many starts, or a replica in a crash loop would report it forever.
    /// </summary>
    private const int MaxStartsPerCopy = 3;

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly ImmutableArray<KeyGroup> _groups;
    private readonly SyncSession?[] _sessions;
    private readonly CommitExchange _commits;
    private readonly long _incarnation;

    /// <summary>While a lost zone is removed, the voters that must all be read. Otherwise null.</summary>
    private readonly VoteSet? _survivors;

    /// <summary>
    /// For each replica that has reported progress, its last incarnation and the number of its starts.
    /// </summary>
    private readonly Dictionary<ReplicaId, (long Round, int Count)> _starts = [];

    private TimeSpan _startedAt;
    private VoteSet _copiedVoters;
    private long _objects;
    private long _unreportedBytes;
    private long _refused;
    private bool _isSynced;

    public SyncActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _groups) = (context, options, context.KeyQuorums.Groups);
        _incarnation = context.Random(WPaxosRoles.Sync).NextInt64(1L << 48);
        _sessions = new SyncSession?[context.Members.Length];
        _commits = new CommitExchange(context);
        _survivors = context.Epoch.Generation.PendingLoss is null ? null
            : context.Epoch.Voters.Aggregate(VoteSet.Empty, (set, voter) => set.With(context.Quorums.IndexOf(voter)));
    }

    /// <summary>
    /// Whether this replica must catch up, because it will vote after the joint epoch or wants to join.
    /// </summary>
    private bool IsNeeded => _context.Epoch.IsJoint == _context.Epoch.Voters.Contains(_context.Self);

    /// <summary>The groups of keys for which the change waits. The voters of other groups may be down.</summary>
    private IEnumerable<KeyGroup> Awaited => _groups.Where(
        group => _context.Epoch.IsJoint ? group.Changes : group.Rule?.Includes(_context.Self.Zone) != false);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted when SweepJournal.ReadSessions(_context.Store, _context.Epoch) is null:
                // The replicas with the erased sessions may leave after the sync, so the sweeper fetches those first.
                break;
            case RolesStarted or ErasedSessionsKnown:
                OnStarted();
                break;
            case Persisted { Token: CommitsKnown chunk }:
                _commits.OnDurable(chunk);
                _unreportedBytes += chunk.SizeHint;
                EndIfEnough();
                break;
            case Persisted:
                ReportOlderObjectsKnown();
                WaitForLostLocks();
                break;
            case ReportDue:
                ReportSynced();
                break;
            case Tick:
                Array.ForEach(_sessions, static session => session?.Repeat());
                _commits.Repeat();
                StartReading(static group => group.OldVoters);
                ReportProgress();
                break;
            case CoverAdvanced cover:
                _unreportedBytes += cover.Bytes;
                break;
            case CopyAdvanced copy:
                OnCopyAdvanced(copy);
                break;
            case Holdings holdings:
                OnHoldings(holdings);
                break;
            case CommitsRequest request:
                _commits.Answer(request);
                break;
            case CommitsKnown chunk:
                _commits.Take(chunk);
                break;
            case Adopted adopted when FindSession(adopted.Token) is { } session:
                session.Take(adopted);
                EndIfDone(session);
                break;
            case CoverReached reached when FindSession(reached.Token) is { } session:
                session.AdoptAgain();
                break;
            case Adopted or CoverReached:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() => RetainedTables.Keep(_context, new Progress(_copiedVoters));

    private void OnStarted()
    {
        var synced = WPaxosJournal.ReadSynced(_context.Store);
        if (RetainedTables.Take<Progress>(_context) is { } retained && RetainedTables.QuorumsRemain(_context)
            && !IsNeeded)
        {
            // Tables that were copied under the same quorums need not be copied again.
            _copiedVoters = retained.Done;

            // A replica that knew the older objects in the previous epoch still knows them in this one.
            if (synced == _context.Epoch.Number - 2)
            {
                _context.Journal.Tell(new Persist([WPaxosJournal.Synced(++synced)], this), Self);
            }
        }

        var knowsOlderObjects = synced >= _context.Epoch.Number - 1;
        if (knowsOlderObjects)
        {
            ReportOlderObjectsKnown();
        }

        if (IsNeeded || (!knowsOlderObjects && !_context.Epoch.IsJoint))
        {
            Begin();
        }
    }

    private void ReportOlderObjectsKnown() => _context.Role(WPaxosRoles.Owners).Tell(OlderObjectsKnown.Instance, Self);

    private void Begin()
    {
        // This replica already has its own promises and votes.
        var self = _context.Quorums.IndexOf(_context.Self);
        _copiedVoters = self < 0 ? VoteSet.Empty : _copiedVoters.With(self);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
        _startedAt = Now;
        _commits.Begin();
        StartReading(group => ChooseSources(group, self));
        EndIfEnough();
    }

    /// <summary>Whether enough voters were read: (a) and (b) in SyncMessages.cs, or step 3 in LossPlanner.cs.</summary>
    private bool IsCopied(KeyGroup group) => _survivors is { } all
        ? all.Except(_copiedVoters).IsEmpty && _commits.IsDone
        : group.Old.IsPhase1Quorum(_copiedVoters) && group.Old.BlocksPhase1(_copiedVoters);

    /// <summary>A small set of members that suffices. Each requester starts at a different member.</summary>
    private VoteSet ChooseSources(KeyGroup group, int self)
    {
        var count = _sessions.Length;
        var first = group.OldVoters.Contains(self) ? self
            : Enumerable.Range(0, count).Where(group.OldVoters.Contains)
                .ElementAt((int)(_incarnation % group.OldVoters.Count));
        var sources = group.Old.SmallestPhase1(first);
        for (var next = 0; next < count && !group.Old.BlocksPhase1(sources); next++)
        {
            sources = sources.With((first + next) % count);
        }

        return sources.Intersect(group.OldVoters);
    }

    /// <summary>Starts reading the members that are neither in progress nor done.</summary>
    /// <param name="sources">Selects the members for keys that are not copied yet.</param>
    private void StartReading(Func<KeyGroup, VoteSet> sources)
    {
        var members = _survivors ?? _groups.Where(group => !IsCopied(group))
            .Aggregate(VoteSet.Empty, (set, group) => set.Union(sources(group)));
        foreach (var member in members.Except(_copiedVoters))
        {
            if (_sessions[member] is null)
            {
                _sessions[member] = new SyncSession(
                    _context, _options, Context.System.Clock(), _context.Members[member], member, _incarnation);
                _sessions[member]!.Repeat();
            }
        }
    }

    private void OnHoldings(Holdings holdings)
    {
        var member = _context.Quorums.IndexOf(holdings.From);
        if (member < 0 || holdings.Round != _incarnation || _sessions[member] is not { } session)
        {
            return;
        }

        if (!holdings.AreValid())
        {
            _refused++;
            return;
        }

        if (session.Take(holdings))
        {
            _objects += holdings.Objects.Count;
            _unreportedBytes += holdings.SizeHint;
            if (!holdings.IsLast)
            {
                _context.FindRole(WPaxosRoles.Sweeper)?.Tell(new OwnCopyAdvanced(), Self);
            }
        }
    }

    private void ReportProgress()
    {
        if (_unreportedBytes < ProgressBytes || !IsNeeded || _isSynced)
        {
            return;
        }

        _unreportedBytes = 0;
        foreach (var member in _context.Members)
        {
            _context.Links.Send(member, new CopyAdvanced(_context.Self, _incarnation));
        }
    }

    private void OnCopyAdvanced(CopyAdvanced copy)
    {
        var last = _starts.GetValueOrDefault(copy.From);
        var starts = last.Count + (last.Round == copy.Round ? 0 : 1);
        _starts[copy.From] = (copy.Round, starts);
        if (starts > MaxStartsPerCopy)
        {
            return;
        }

        _context.Role(KernelRoles.Epochs).Tell(new SyncAdvanced(copy.From), Self);
        _context.FindRole(WPaxosRoles.Sweeper)?.Tell(copy, Self);
    }

    private SyncSession? FindSession(long token) => Array.Find(_sessions, session => session?.Token == token);

    private void EndIfDone(SyncSession session)
    {
        if (session.IsDone)
        {
            _copiedVoters = _copiedVoters.With(session.Member);
            _sessions[session.Member] = null;
            EndIfEnough();
        }
    }

    private void EndIfEnough()
    {
        if (_groups.All(IsCopied))
        {
            Timers.Cancel(Tick.Instance);
            Array.Clear(_sessions);
            _context.Journal.Tell(new Persist([WPaxosJournal.Synced(_context.Epoch.Number)], this), Self);
        }

        if (!_isSynced && _survivors is null && Awaited.All(IsCopied))
        {
            // A removed process with this ID may still read under its lease. See "Epochs" in LeaseMessages.cs.
            var mayReplaceHolder = IsNeeded && !_context.Epoch.IsJoint && _options.HasLeasesIn(_context);
            ReportSyncedAfter(mayReplaceHolder ? _options.LeaseDuration : TimeSpan.Zero);
        }
    }

    /// <summary>
    /// After the loss of a zone, delays the report until that zone's locks have expired. The record of the sync must be
    /// durable first, because <see cref="LossJournal"/> erases a journal that lacks it.
    /// </summary>
    private void WaitForLostLocks()
    {
        if (_context.Epoch.Generation.PendingLoss is { } loss)
        {
            ReportSyncedAfter(loss.ClosedFor);
        }
    }

    /// <param name="delay">The delay from the start of the sync.</param>
    private void ReportSyncedAfter(TimeSpan delay)
    {
        if (_startedAt + delay - Now is { Ticks: > 0 } rest)
        {
            Timers.StartSingleTimer(nameof(ReportDue), new ReportDue(), rest);
        }
        else
        {
            ReportSynced();
        }
    }

    private void ReportSynced()
    {
        _isSynced = true;
        if (IsNeeded)
        {
            _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
        }
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Sync,
        ("synced", _isSynced ? "yes" : "no"),
        ("read", _context.Quorums.Show(_copiedVoters)),
        ("objects", _objects),
        ("refused", _refused));

    private sealed record Progress(VoteSet Done);

    private sealed record ReportDue : INoSerializationVerificationNeeded;
}
