using Paxi.Actors;
using Paxi.Actors.Simple;
using Paxi.Actors.StateMachines;

namespace CasPaxos;

// CASPaxos: each key is one instance of single-decree Paxos. A proposer does not propose the value that phase 1 finds,
// but the result of applying the clients' commands to it. There is no log and no leader.

public sealed class CasPaxosProtocol() : SimpleProtocol<CasPaxosReplica>("caspaxos");

public sealed record Register(Ballot Promised, Ballot Accepted, byte[] Value);

[MessageTag(42)]
public sealed record Prepare(ObjectKey Key, Ballot Ballot) : Message;

[MessageTag(43)]
public sealed record Promise(ObjectKey Key, Ballot Ballot, Ballot Accepted, byte[] Value) : Message;

[MessageTag(40)]
public sealed record Accept(ObjectKey Key, Ballot Ballot, byte[] Value) : Message;

[MessageTag(41)]
public sealed record Accepted(ObjectKey Key, Ballot Ballot) : Message;

public sealed class CasPaxosReplica() : KeyReplica<Register>(new Register(Ballot.Zero, Ballot.Zero, []))
{
    private readonly Dictionary<ObjectKey, Round> _rounds = [];

    protected override void OnRequest(ObjectKey key) => Propose(key, attempt: 0);

    private void Propose(ObjectKey key, int attempt)
    {
        // Storing the ballot keeps it unique across crashes. Skipping ballots overtakes rivals that were not heard.
        var ballot = new Ballot(StateOf(key).Promised.Counter + 1 + (uint)attempt, Id);
        Store(key, StateOf(key) with { Promised = ballot });
        var round = _rounds[key] = new Round(ballot, Retry: () => Propose(key, attempt + 1));
        Broadcast(new Prepare(key, ballot));

        // Acceptors ignore low ballots. The growing random timeout ends duels between proposers.
        After(HeartbeatInterval * (1 + Random.NextDouble()) * (1 << Math.Min(attempt, 4)), round.Retry);
    }

    public void On(Prepare prepare)
    {
        var register = StateOf(prepare.Key);
        if (prepare.Ballot >= register.Promised)
        {
            Store(prepare.Key, register with { Promised = prepare.Ballot });
            Send(prepare.From, new Promise(prepare.Key, prepare.Ballot, register.Accepted, register.Value));
        }
    }

    public void On(Promise promise)
    {
        if (Find(promise.Key, promise.Ballot) is { } round && !IsQuorum(round.Promises.ContainsKey)
            && round.Promises.TryAdd(promise.From, promise) && IsQuorum(round.Promises.ContainsKey))
        {
            var latest = round.Promises.Values.MaxBy(each => each.Accepted)!;
            Broadcast(new Accept(promise.Key, round.Ballot, Apply(promise.Key, latest.Value)));
        }
    }

    public void On(Accept accept)
    {
        if (accept.Ballot >= StateOf(accept.Key).Promised)
        {
            Store(accept.Key, new Register(accept.Ballot, accept.Ballot, accept.Value));
            Send(accept.From, new Accepted(accept.Key, accept.Ballot));
        }
    }

    public void On(Accepted accepted)
    {
        if (Find(accepted.Key, accepted.Ballot) is { } round && round.Votes.Add(accepted.From)
            && IsQuorum(round.Votes.Contains))
        {
            _rounds.Remove(accepted.Key);
            Cancel(round.Retry);
            Reply(accepted.Key);
        }
    }

    private Round? Find(ObjectKey key, Ballot ballot) =>
        _rounds.TryGetValue(key, out var round) && round.Ballot == ballot ? round : null;

    private sealed record Round(Ballot Ballot, Action Retry)
    {
        public SortedDictionary<ReplicaId, Promise> Promises { get; } = [];

        public HashSet<ReplicaId> Votes { get; } = [];
    }
}
