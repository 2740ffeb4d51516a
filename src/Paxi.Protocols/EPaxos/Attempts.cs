using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>A question about an instance in one ballot. The two tell its answers from others, so it needs no number.</summary>
internal abstract class Attempt(InstanceState state, Ballot ballot, IWireMessage question) : Round(0, question)
{
    public InstanceState State { get; } = state;

    public Ballot Ballot { get; } = ballot;

    /// <summary>Who was sent the question.</summary>
    public VoteSet Asked { get; set; }

    /// <summary>The instance is committed, cut, or somebody else's business.</summary>
    public bool IsOver => State.IsCommitted || State.IsCut || State.Promised > Ballot;
}

/// <summary>What this replica is asking, as a coordinator or a recoverer: at most one question for an instance.</summary>
internal sealed class Attempts(ReplicaContext context, EPaxosOptions options, Outbox outbox, ITimeProvider clock)
{
    private readonly SortedDictionary<Instance, Attempt> _open = [];

    public int Count => _open.Count;

    /// <summary>A copy, so that attempts may begin and end meanwhile.</summary>
    public T[] All<T>()
        where T : Attempt => [.. _open.Values.OfType<T>().Where(static attempt => !attempt.IsOver)];

    public Attempt? Find(Instance instance) => _open.GetValueOrDefault(instance) is { IsOver: false } attempt ? attempt : null;

    /// <summary>Asks, instead of what was being asked about that instance.</summary>
    public void Begin(Attempt attempt)
    {
        _open[attempt.State.Id] = attempt;
        Ask(attempt, attempt.First ?? VoteSet.All(context.Members.Length));
    }

    public void End(Instance instance) => _open.Remove(instance);

    /// <summary>Counts an answer.</summary>
    /// <returns>Null when it is no member's, a member's second one, or for a question that is over.</returns>
    public T? Take<T>(Instance instance, Ballot ballot, ReplicaId from)
        where T : Attempt
    {
        var member = context.Quorums.IndexOf(from);
        if (member < 0 || Find(instance) is not T attempt || attempt.Ballot != ballot || attempt.Answered.Contains(member))
        {
            return null;
        }

        attempt.Answered = attempt.Answered.With(member);
        return attempt;
    }

    public bool IsOverdue(Attempt attempt) => clock.MonotonicClock - attempt.SentAt >= options.RetransmitInterval;

    /// <summary>Drops what is over, and asks the silent again.</summary>
    public void Repeat()
    {
        foreach (var (instance, attempt) in _open.ToArray())
        {
            if (attempt.IsOver)
            {
                End(instance);
            }
            else if (IsOverdue(attempt))
            {
                Ask(attempt, VoteSet.All(context.Members.Length));
            }
        }
    }

    private void Ask(Attempt attempt, VoteSet members)
    {
        // What waits for a slow disk is not overdue.
        (attempt.SentAt, attempt.Asked) = (TimeSpan.MaxValue, attempt.Asked.Union(members));
        outbox.Then(() =>
        {
            attempt.SentAt = clock.MonotonicClock;
            foreach (var member in members.Except(attempt.Answered))
            {
                context.Links.Send(context.Members[member], attempt.Question);
            }
        });
    }
}
