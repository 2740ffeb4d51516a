using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>A request to the acceptors. Replies are matched by instance and ballot, without a round number.</summary>
internal abstract class Attempt(InstanceState state, Ballot ballot, IWireMessage question) : Round(0, question)
{
    public InstanceState State { get; } = state;

    public Ballot Ballot { get; } = ballot;

    /// <summary>The members to which the request was sent.</summary>
    public VoteSet Asked { get; set; }

    /// <summary>Whether the instance is committed or truncated, or a higher ballot has taken it over.</summary>
    public bool IsOver => State.IsCommitted || State.IsCut || State.Promised > Ballot;
}

/// <summary>The open requests of this replica's coordinator and recoverer, at most one per instance.</summary>
internal sealed class Attempts(ReplicaContext context, EPaxosOptions options, Outbox outbox, ITimeProvider clock)
{
    private readonly SortedDictionary<Instance, Attempt> _open = [];

    public int Count => _open.Count;

    /// <summary>Returns a copy, so that the caller may begin and end attempts while it iterates.</summary>
    public T[] All<T>()
        where T : Attempt => [.. _open.Values.OfType<T>().Where(static attempt => !attempt.IsOver)];

    public Attempt? Find(Instance instance) => _open.GetValueOrDefault(instance) is { IsOver: false } attempt ? attempt : null;

    /// <summary>Sends a request, which replaces any open one for the same instance.</summary>
    public void Begin(Attempt attempt)
    {
        _open[attempt.State.Id] = attempt;
        SendRequest(attempt, attempt.First ?? VoteSet.All(context.Members.Length));
    }

    public void End(Instance instance) => _open.Remove(instance);

    /// <summary>Counts an answer.</summary>
    /// <returns>The attempt; null if it is over, or the answer is a duplicate or from a non-member.</returns>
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

    /// <summary>Removes the finished attempts, and retransmits overdue ones to the silent members.</summary>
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
                SendRequest(attempt, VoteSet.All(context.Members.Length));
            }
        }
    }

    private void SendRequest(Attempt attempt, VoteSet members)
    {
        // The timeout starts only when the request is sent, which may wait for a slow disk.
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
