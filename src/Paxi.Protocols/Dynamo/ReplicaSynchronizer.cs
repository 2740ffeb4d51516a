using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Hinted handoff and anti-entropy (Dynamo, sections 4.6 and 4.7). Both <see cref="Push"/> partitions to another
/// member. Towards each member, this node is in one of two states:
/// <code>
/// Idle      --it has hints for the member, the member's turn has come, or the ring changes--> Pushing
/// Pushing   --the member has everything; hints that all owners have are dropped-------------> Idle
/// Pushing   --the member has no room, or does not answer------------------------------------> Idle
/// </code>
/// </summary>
internal sealed class ReplicaSynchronizer(
    ReplicaContext context, DynamoOptions options, Placement placement, RowTable table, WriteQueue writes, Peers peers,
    IWithTimers role)
{
    private readonly VoteSet _members = VoteSet.All(context.Members.Length);

    private readonly RoundTable _rounds =
        new(context, role, DynamoProtocol.Registers, options.RetransmitInterval, DynamoOptions.RequestTimeout);

    /// <summary>The <see cref="Push.Covers"/> of the last complete push since this role started.</summary>
    private readonly Dictionary<(int Partition, int Member), long> _pushed = [];

    /// <summary>The members with an open <see cref="PushRound"/>.</summary>
    private VoteSet _pushing;

    /// <summary>The members that have refused a push since the last <see cref="BeginRepairs"/>.</summary>
    private VoteSet _refusing;

    /// <summary>The member whose turn it was last to compare Merkle trees.</summary>
    private int _lastCompared = Math.Max(0, placement.Self);

    /// <summary>The members whose turn has come, and whose push has not begun.</summary>
    private VoteSet _due;

    public long TransferCount { get; private set; }

    public bool CanPushTo(int member) => !_pushing.Union(_refusing).Contains(member);

    public bool HasPushed(int partition, int member) => PushedUpTo(partition, member) > 0;

    /// <summary>Hands hints to all healthy owners, and compares trees with the next member in turn.</summary>
    public void BeginRepairs()
    {
        // An idle node must detect failures too, so that it forwards no write to a dead owner.
        foreach (var member in placement.Self < 0 ? VoteSet.Empty : _members.Without(placement.Self))
        {
            peers.Expect(member);
        }

        _refusing = VoteSet.Empty;
        int[] partitions = [.. table.Trees.Partitions];
        AdvanceTurn(partitions);
        foreach (var member in _members.Except(_pushing).Except(peers.Suspected))
        {
            BeginPush(member, partitions.Where(partition => NeedsPush(partition, member)));
            _due = _due.Without(member);
        }
    }

    public void BeginPush(int member, IEnumerable<int> partitions)
    {
        if (_pushing.Contains(member))
        {
            throw new InvariantException(
                "at most one push to a member is open", $"a second one to {context.Members[member]} would begin");
        }

        var push = new Push(table, options.MaxBatchBytes);
        foreach (var partition in partitions)
        {
            if (placement.IsOwn(partition))
            {
                push.AddTree(partition);
            }
            else
            {
                push.AddHints(partition, PushedUpTo(partition, member));
            }
        }

        Continue(push, member);
    }

    public void OnLacks(Lacks lacks)
    {
        if (!_rounds.TryTake<PushRound>(lacks.Round, lacks.From, out var round))
        {
            return;
        }

        _rounds.End(round);
        _pushing = _pushing.Without(round.Member);
        if (round.Push.TryApply(round.Question, lacks))
        {
            Continue(round.Push, round.Member);
        }
        else
        {
            _refusing = _refusing.With(round.Member);
        }
    }

    /// <summary>Repeats the unanswered questions, and abandons the pushes that have timed out.</summary>
    public void Retransmit()
    {
        foreach (var timedOut in _rounds.Repeat().Cast<PushRound>())
        {
            _pushing = _pushing.Without(timedOut.Member);
        }
    }

    /// <summary>Gives the turn to the next member that owns one of these partitions together with this node.</summary>
    private void AdvanceTurn(int[] partitions)
    {
        var sharing = partitions.Where(placement.IsOwn)
            .Aggregate(VoteSet.Empty, (all, own) => all.Union(placement.Owners(own).Without(placement.Self)));
        for (var left = context.Members.Length; left > 0; left--)
        {
            _lastCompared = (_lastCompared + 1) % context.Members.Length;
            if (sharing.Contains(_lastCompared))
            {
                _due = _due.With(_lastCompared);
                break;
            }
        }
    }

    private bool NeedsPush(int partition, int member) => placement.Owners(partition).Contains(member)
        && (placement.IsOwn(partition)
            ? _due.Contains(member)
            : PushedUpTo(partition, member) < table.LastChangeOf(partition));

    private long PushedUpTo(int partition, int member) => _pushed.GetValueOrDefault((partition, member));

    private void Continue(Push push, int member)
    {
        var number = _rounds.Next();
        if (push.Next(context.Self, number) is not { } question)
        {
            Complete(push, member);
            return;
        }

        TransferCount += (question as Transfer)?.Entries.Count ?? 0;
        _pushing = _pushing.With(member);
        peers.Expect(member);
        _rounds.Begin(new PushRound(number, question, push, member) { Answered = _members.Without(member) });
    }

    private void Complete(Push push, int member)
    {
        var changes = new Changes();
        foreach (var partition in push.Partitions)
        {
            var atAllOwners = _pushed[(partition, member)] = push.Covers;
            foreach (var owner in placement.Owners(partition))
            {
                atAllOwners = Math.Min(atAllOwners, PushedUpTo(partition, owner));
            }

            if (atAllOwners > 0 && !placement.IsOwn(partition))
            {
                table.Drop(partition, atAllOwners, changes);
            }
        }

        if (changes.Writes.Count > 0)
        {
            writes.Add(changes);
        }
    }

    /// <summary>The current question of a push. Only that member's answer counts.</summary>
    private sealed class PushRound(long number, DynamoMessage question, Push push, int member) : Round(number, question)
    {
        public Push Push => push;

        public int Member => member;
    }
}
