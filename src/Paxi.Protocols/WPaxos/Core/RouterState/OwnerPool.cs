using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Starts the router's owner actors on demand, and passes requests and ballots to them. An idle actor is passivated:
/// its state moves into a row of the <see cref="OwnerTable"/>, and the actor is stopped or reused. The pool asks
/// for that with <see cref="Rest"/>, and the actor agrees with <see cref="Retire"/>.
/// </summary>
internal sealed class OwnerPool(RouterContext router, IActorContext parent)
{
    /// <summary>The limit for spare actors, which is enough for those that one burst of requests frees.</summary>
    private const int MaxSpares = 1024;

    /// <summary>
    /// Passivated actors, with their last objects. Starting and stopping one costs more than the rest of a write.
    /// </summary>
    private readonly Queue<(IActorRef Actor, ObjectKey Last)> _spares = new();
    private TimeSpan _activatedAt;
    private long _started;

    public OwnerTable Table { get; init; } = new();

    /// <summary>The number of commands that wait in owner actors, rounds of reads and transactions.</summary>
    public int Waiting { get; set; }

    /// <summary>Continues the proposals that the last epoch has left open.</summary>
    public void ResumeInterrupted() => Table.Interrupted.Keys.ToList().ForEach(key => Activate(key));

    public void OnTick()
    {
        PassivateIdle();
        ReportOwned();
    }

    /// <summary>Publishes the number of owned objects to the metrics and to the replica.</summary>
    public void ReportOwned()
    {
        router.Counts.ShowOwned(Table.Owned);
        router.Replica.ReportOwnedKeys(Table.Owned);
    }

    public (string, object)[] Status() =>
    [
        (StatusKeys.Owned, Table.Owned),
        (StatusKeys.StealsPerMinute, router.Counts.RecentSteals.Count(router.Now)),
        (StatusKeys.Owners, Table.Owners),
        ("objects", Table.Objects),
        ("active", Table.Active),
        ("waiting", Waiting),
    ];

    private ActiveOwner Activate(ObjectKey key)
    {
        var now = router.Now;
        if (Table.Find(key) is { } found)
        {
            Table.Use(found, now);
            return found;
        }

        OwnIfInHeldRange(key);
        var row = Table[key];
        var hasFixedOwners = router.FixedOwners is not null;
        var start = new OwnerStart(
            key, router.Replica, router.Options, hasFixedOwners, row.IsOwned ? row.Ballot : default, row.Decided)
        {
            HasNewSlot = row.HasNewSlot,
            Interrupted = Table.Interrupted.Remove(key, out var open) && row.IsOwned ? open : null,
        };
        var added = new ActiveOwner(key, ActorFor(start)) { UsedAt = now, Stopped = start.StateForNextEpoch };
        _activatedAt = now;
        Table.Add(added);
        if (Table.NextToEvict(router.Options.MaxOwners) is { } oldest)
        {
            RequestPassivation(oldest, now);
        }

        return added;
    }

    public bool NeedsPhase1(ObjectKey key) =>
        Table[key].Ballot.IsZero ? router.Ranges.BallotFor(key) is null : !Table[key].IsOwned;

    /// <summary>The phase 1 of a range counts for each of its new keys (rule 4 in RangeMessages.cs).</summary>
    private void OwnIfInHeldRange(ObjectKey key)
    {
        if (!Table[key].Ballot.IsZero || router.Ranges.BallotFor(key) is not { } ballot)
        {
            return;
        }

        Table[key] = OwnerRow.Owned(ballot, decided: 0);
        router.Counts.FirstTouches.Add();
        router.Counts.CreatedInRanges++;
        if (router.Replica.Observer is { Watches: true } observer)
        {
            observer.Led(router.Self, observer.LogOf(key), ballot);
        }
    }

    /// <summary>
    /// Reuses or starts an actor. An actor never gets the same object twice in a row. The requests that it returns
    /// after passivation would otherwise pass <see cref="FindSender"/>, and be counted twice.
    /// </summary>
    private IActorRef ActorFor(OwnerStart start)
    {
        if (start.Interrupted is not null || !_spares.TryPeek(out var spare) || spare.Last == start.Object)
        {
            return parent.ActorOf(
                OwnerActor.Props(start).WithDispatcher(Dispatchers.Roles),
                FormattableString.Invariant($"owner-{++_started}"));
        }

        // The epoch may end before a reused actor gets this message, so its state is stored in advance.
        start.StateForNextEpoch.Value =
            new StoppedOwner(start.Owned, start.Decided, start.HasNewSlot, IsAtRest: true, []);
        _spares.Dequeue().Actor.Tell(start, router.Actor);
        return spare.Actor;
    }

    /// <summary>
    /// The object's owner actor if it sent the current message; null if the sender has been passivated.
    /// </summary>
    public ActiveOwner? FindSender(ObjectKey key) =>
        Table.Find(key) is { } owner && owner.Actor.Equals(parent.Sender) ? owner : null;

    /// <summary>Records that this many commands no longer wait in the sending owner actor.</summary>
    public void ReduceWaiting(ObjectKey key, int commands)
    {
        if (FindSender(key) is { } owner)
        {
            owner.Waiting -= commands;
            Waiting -= commands;
        }
    }

    public void Give(ObjectKey key, OwnedRequest request, ServeMode mode)
    {
        var owner = Activate(key);
        owner.IsPreparing |= mode != ServeMode.IfOwned && !Table[key].IsOwned;
        owner.Waiting += request.Batch.Count;
        Waiting += request.Batch.Count;
        owner.Actor.Tell(new Serve(request, mode, router.Neighbours.MaxRoundTrip), router.Actor);
    }

    /// <summary>The owner actor, which runs phase 1 for its next message unless the object is owned here.</summary>
    public IActorRef Claim(ObjectKey key)
    {
        var owner = Activate(key);
        owner.IsPreparing |= !Table[key].IsOwned;
        return owner.Actor;
    }

    /// <summary>
    /// Acquires the object without a request. If it is already owned here, an abandoned transaction may have locked it,
    /// which its owner actor then reports.
    /// </summary>
    public void TakeOver(ObjectKey key) => Claim(key).Tell(Paxi.Protocols.WPaxos.TakeOver.Instance, router.Actor);

    /// <summary>Sends the message to the object's owner actor, if there is one.</summary>
    public void Tell(ObjectKey key, object message) => Table.Find(key)?.Actor.Tell(message, router.Actor);

    public void SeeBallot(ObjectKey key, Ballot ballot)
    {
        // Only the counter is validated, because the ballot's owner may have left the cluster since.
        if (ballot.Counter >= Ballot.LargestCounter)
        {
            router.Counts.Refused++;
            return;
        }

        if (ballot.Owner == router.Self)
        {
            // An own ballot above the last one prepared predates a crash: only other replicas stored the promise.
            if (ballot > (Table.Find(key)?.Solicited ?? Ballot.Zero) && ballot > Table[key].Ballot)
            {
                Tell(key, new BallotSeen(key, ballot));

                // The actor may be passivated before it hears that, and the next one would resume from the row.
                if (Table[key].IsOwned)
                {
                    Table[key] = OwnerRow.Seen(Table[key].Ballot, router.Now);
                }
            }

            return;
        }

        Table.See(key, ballot, router.Now);
        Tell(key, new BallotSeen(key, ballot));
    }

    // Passivation.

    private void PassivateIdle()
    {
        var now = router.Now;
        for (var left = Table.Active;
            left > 0 && Table.LongestIdle is { } owner && now - owner.UsedAt >= router.Options.OwnerIdle;
            left--)
        {
            RequestPassivation(owner, now);
        }

        while (now - _activatedAt >= router.Options.OwnerIdle && _spares.TryDequeue(out var spare))
        {
            spare.Actor.Tell(PoisonPill.Instance, router.Actor);
        }
    }

    private void RequestPassivation(ActiveOwner owner, TimeSpan now)
    {
        Table.Postpone(owner, now);

        // Passivation would forget the recent lost ballots, which determine the backoff.
        if (now >= owner.LossesExpireAt)
        {
            owner.Actor.Tell(Rest.Instance, router.Actor);
        }
    }

    public void OnRetire(Retire retire)
    {
        if (FindSender(retire.Object) is not { } owner)
        {
            return;
        }

        var row = Table[retire.Object];
        Table[retire.Object] = row.IsOwned && row.Ballot == retire.Ballot
            ? OwnerRow.Owned(row.Ballot, retire.Decided, retire.HasNewSlot)
            : OwnerRow.Seen(row.Ballot, row.SeenAt);
        if (Table[retire.Object] is { IsOwned: true, Decided: 0 } && owner.Solicited.IsZero)
        {
            // No acceptor knows a key of a range that was never written, so no sweep would erase the row here.
            router.Replica.Links.Send(router.Self, new Prepare(router.Self, retire.Object, row.Ballot, FirstSlot: 1));
        }

        Waiting -= owner.Waiting;
        Table.Remove(owner);
        if (retire.IsReusable && _spares.Count < MaxSpares)
        {
            _spares.Enqueue((owner.Actor, owner.Key));
        }
        else
        {
            // The actor first returns the requests that are in its mailbox.
            owner.Actor.Tell(PoisonPill.Instance, router.Actor);
        }
    }
}
