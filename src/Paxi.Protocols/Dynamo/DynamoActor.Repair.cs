using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.Dynamo;

/// <content>Hinted hand-off, anti-entropy and changes of the members (Dynamo, sections 4.6, 4.7 and 4.9).</content>
internal sealed partial class DynamoActor
{
    private readonly RoundTable _rounds;

    /// <summary>What the last push that ended has covered; none where none has in this start.</summary>
    private readonly Dictionary<(int Partition, int Member), long> _pushed = [];

    /// <summary>To each member one push is under way at most.</summary>
    private VoteSet _pushing;

    /// <summary>Who has refused a push since the last repair.</summary>
    private VoteSet _full;

    /// <summary>Whose turn it was last to compare trees, and whose has come without a push so far.</summary>
    private int _turn;
    private VoteSet _due;
    private VoteSet _handedOver;
    private bool _isSynced;
    private long _transferred;

    private VoteSet Everybody => VoteSet.All(_context.Members.Length);

    private void Repair()
    {
        // Also an idle replica must know whom not to pass a write to.
        foreach (var member in _placement.Self < 0 ? VoteSet.Empty : Everybody.Without(_placement.Self))
        {
            _peers.Expect(member);
        }

        _full = VoteSet.Empty;
        int[] partitions = [.. _table.Trees.Partitions];
        var sharing = partitions.Where(_placement.IsOwn)
            .Aggregate(VoteSet.Empty, (all, own) => all.Union(_placement.Owners(own).Without(_placement.Self)));
        for (var left = _context.Members.Length; left > 0; left--)
        {
            _turn = (_turn + 1) % _context.Members.Length;
            if (sharing.Contains(_turn))
            {
                _due = _due.With(_turn);
                break;
            }
        }

        foreach (var member in Everybody.Except(_pushing).Except(_peers.Suspected))
        {
            BeginPush(member, partitions.Where(partition => _placement.Owners(partition).Contains(member)
                && (_placement.IsOwn(partition)
                    ? _due.Contains(member)
                    : Pushed(partition, member) < _table.LastChangeOf(partition))));
            _due = _due.Without(member);
        }
    }

    private long Pushed(int partition, int member) => _pushed.GetValueOrDefault((partition, member));

    private void BeginPush(int member, IEnumerable<int> partitions)
    {
        var push = new Push(_table, _options.MaxBatchBytes);
        foreach (var partition in partitions)
        {
            if (_placement.IsOwn(partition))
            {
                push.AddTree(partition);
            }
            else
            {
                push.AddHints(partition, Pushed(partition, member));
            }
        }

        GoOn(push, member);
    }

    private void GoOn(Push push, int member)
    {
        var number = _rounds.Next();
        if (push.Next(_context.Self, number) is { } question)
        {
            _transferred += (question as Transfer)?.Entries.Count ?? 0;
            _pushing = _pushing.With(member);
            _peers.Expect(member);
            _rounds.Begin(new PushRound(number, question, push, member) { Answered = Everybody.Without(member) });
            return;
        }

        var changes = new Changes();
        foreach (var partition in push.Partitions)
        {
            var withAll = _pushed[(partition, member)] = push.Covers;
            foreach (var owner in _placement.Owners(partition))
            {
                withAll = Math.Min(withAll, Pushed(partition, owner));
            }

            if (withAll > 0 && !_placement.IsOwn(partition))
            {
                _table.Drop(partition, withAll, changes);
            }
        }

        if (changes.Writes.Count > 0)
        {
            Sync(changes);
        }
    }

    private void OnLacks(Lacks lacks, int member)
    {
        if (_rounds.TryTake<PushRound>(lacks.Round, lacks.From, out var round))
        {
            _rounds.End(round);
            _pushing = _pushing.Without(member);
            if (round.Push.TryTake(round.Question, lacks))
            {
                GoOn(round.Push, member);
            }
            else
            {
                _full = _full.With(member);
            }
        }
    }

    private void RepeatPushes()
    {
        foreach (var givenUp in _rounds.Repeat().Cast<PushRound>())
        {
            _pushing = _pushing.Without(givenUp.Member);
        }
    }

    private void FollowChange()
    {
        if (_context.Epoch.Before.Contains(_context.Self) && !_handedOver.Contains(_placement.Self))
        {
            HandOver();
        }

        // Who has no vote yet needs nothing: only the joint epoch says what it will own.
        if (!_isSynced && (_placement.Self < 0 || (_context.Epoch.IsJoint && HaveHandedOver())))
        {
            _isSynced = true;
            _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
        }
    }

    /// <summary>To the owners on the new ring, and to stand-ins where fewer than W of them are left.</summary>
    private void HandOver()
    {
        var (missing, areEnough) = (new List<(int Member, int Partition)>(), true);
        foreach (var partition in _table.Trees.Partitions)
        {
            var takers = _placement.New(partition).First(_options.W, _peers.Gone).Union(_placement.New(partition).Owners.Except(_peers.Gone));
            areEnough &= _placement.New(partition).AreEnough(takers, _options.W);
            foreach (var member in takers.Without(_placement.Self))
            {
                if (Pushed(partition, member) == 0)
                {
                    missing.Add((member, partition));
                }
            }
        }

        foreach (var those in missing.Where(one => !_pushing.Union(_full).Contains(one.Member)).GroupBy(static one => one.Member))
        {
            BeginPush(those.Key, those.Select(static one => one.Partition));
        }

        _handedOver = missing.Count == 0 && areEnough ? _handedOver.With(_placement.Self) : _handedOver;
    }

    /// <summary>Whether the old voters have; those that have not said so are asked with the next tick.</summary>
    private bool HaveHandedOver()
    {
        int[] late = [.. _context.Epoch.Before.Select(_context.Quorums.IndexOf).Where(old => !_handedOver.Contains(old))];
        Array.ForEach(late, _peers.Expect);
        return late.All(_peers.Gone.Contains) && 2 * late.Length < _context.Epoch.Before.Length;
    }

    private sealed class PushRound(long number, DynamoMessage question, Push push, int member) : Round(number, question)
    {
        public Push Push => push;

        public int Member => member;
    }
}
