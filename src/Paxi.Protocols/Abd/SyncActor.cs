using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Abd;

/// <summary>
/// Catches up a new or restarted voter: once after each start, it has the registers role read every object that a
/// phase-1 quorum holds. In a joint epoch, it lists a quorum of the old voters, and reports to the epochs when it is
/// done. A new voter starts in the first nonzero generation that they report. AbdMessages.cs has the safety argument.
/// </summary>
internal sealed class SyncActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly AbdOptions _options;
    private readonly RoundTable _rounds;
    private readonly QuorumSystem _oldQuorums;
    private bool _hasGeneration;

    /// <summary>The last key that was listed; null before the first page.</summary>
    private ObjectKey? _lastKey;
    private bool _isLastPage;
    private long _objectCount;
    private bool _isSynced;

    public SyncActor(ReplicaContext context, AbdOptions options)
    {
        (_context, _options, _oldQuorums) = (context, options, context.OldQuorums);
        _rounds = new RoundTable(context, this, AbdProtocol.Sync, options.RetransmitInterval, options.WaitTimeout);
        _hasGeneration = RegisterTable.FindGeneration(context.Store) > 0;
    }

    /// <summary>Whether this replica is or becomes a voter. A cluster's first start has nothing to copy.</summary>
    private bool IsNeeded =>
        _context.Epoch.Voters.Contains(_context.Self) && (_hasGeneration || _context.Epoch.Number > 1);

    public static Props Props(ReplicaContext context, AbdOptions options) => Akka.Actor.Props.Create(() => new SyncActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted when IsNeeded:
                AskForObjects();
                break;
            case Listed listed when _rounds.TryTake<ListRound>(listed.Round, listed.From, out var round):
                OnListed(round, listed);
                break;
            case Refreshed when _context.Epoch.IsJoint:
                NextPageOrFinish();
                break;
            case Refreshed:
                // No membership change waits for this copy, so it pauses to leave capacity for clients.
                Timers.StartSingleTimer(NextDue.Instance, NextDue.Instance, _options.RetransmitInterval);
                break;
            case NextDue:
                NextPageOrFinish();
                break;
            case RoundsDue:
                if (_rounds.Repeat().Count > 0)
                {
                    AskForObjects();
                }

                break;
            case Listed:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override RoleStatus Status() =>
        StatusOf(AbdProtocol.Sync, ("synced", _isSynced ? "yes" : "no"), ("read", _objectCount));

    /// <summary>Requests the next page of keys from the old voters.</summary>
    private void AskForObjects()
    {
        var others = VoteSet.All(_context.Members.Length);
        foreach (var member in _oldQuorums.Members)
        {
            others = others.Without(_context.Quorums.IndexOf(member));
        }

        _rounds.Begin(new ListRound(new List(
            _context.Self, _rounds.Next(), 0, _lastKey is { } after ? [new Register(after, default, null)] : []))
        {
            Answered = others,
        });
    }

    private void OnListed(ListRound round, Listed listed)
    {
        if (!_hasGeneration && listed.Generation > 0)
        {
            Begin(listed.Generation);
        }

        round.AddPage(_oldQuorums.IndexOf(listed.From), listed.Registers);
        if (!_oldQuorums.IsPhase1Quorum(round.Listed))
        {
            return;
        }

        _rounds.End(round);
        if (!_hasGeneration)
        {
            // No member of the quorum has a generation, so nothing was ever stored.
            Begin(1);
        }

        // A sender may have more keys after its page, so the union is complete only up to the lowest last key.
        Register[] objects = [.. round.Objects.Where(key => round.End is not { } end || key <= end).Select(static key => new Register(key, default, null))];
        (_lastKey, _isLastPage, _objectCount) = (round.End, round.End is null, _objectCount + objects.Length);
        if (objects.Length > 0)
        {
            _context.Role(AbdProtocol.Registers).Tell(new Refresh(objects), Self);
        }
        else
        {
            NextPageOrFinish();
        }
    }

    private void NextPageOrFinish()
    {
        if (!_isLastPage)
        {
            AskForObjects();
            return;
        }

        _isSynced = true;
        if (_context.Epoch.IsJoint)
        {
            _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
        }
    }

    private void Begin(long generation)
    {
        _hasGeneration = true;
        _context.Role(AbdProtocol.Registers).Tell(new Admit(generation), Self);
    }

    private sealed record NextDue : INoSerializationVerificationNeeded
    {
        public static readonly NextDue Instance = new();
    }

    private sealed class ListRound(List list) : Round(list.Round, list)
    {
        /// <summary>The old voters that have answered, by their indexes in the old quorum system.</summary>
        public VoteSet Listed { get; private set; }

        public SortedSet<ObjectKey> Objects { get; } = [];

        /// <summary>The lowest last key of all pages; null if all pages were empty.</summary>
        public ObjectKey? End { get; private set; }

        public void AddPage(int member, IReadOnlyList<Register> registers)
        {
            Listed = Listed.With(member);
            Objects.UnionWith(registers.Select(static register => register.Object));
            if (registers.Count > 0 && (End is not { } end || registers[^1].Object < end))
            {
                End = registers[^1].Object;
            }
        }
    }
}
