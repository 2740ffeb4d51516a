using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <content>
/// A replica that has lost its journal asks one voter after the other for the vote that it had: first that vote is taken
/// away, then it gets one as any other that joins. Who refuses says why.
/// </content>
public sealed partial class EpochsActor
{
    /// <summary>A request for a vote goes to the next voter after so many beats.</summary>
    private const int RequestBeats = 4;

    /// <summary>So many reasons are said; they may come from elsewhere.</summary>
    private const int MaxRefusals = 16;

    private const int MaxReasonLength = 400;

    private readonly HashSet<string> _refusals = new(StringComparer.Ordinal);
    private string _refusal = "";
    private bool _asksForSeat;
    private long _asked;

    private void AskForSeat()
    {
        var epoch = IsNew ? _past : _epoch;
        if (!_asksForSeat || epoch is null || epoch.IsJoint || epoch.Identity is null || !_isNamed || ++_asked % RequestBeats != 1)
        {
            return;
        }

        if (epoch.Voters.Contains(_self) && epoch.Seats(_self, _journal))
        {
            _asksForSeat = false;
            return;
        }

        ReplicaId[] others = [.. epoch.Voters.Where(voter => voter != _self)];
        if (others.Length > 0)
        {
            Send(others[(int)(_asked / RequestBeats % others.Length)], new SeatRequest(_self, _journal));
        }
    }

    private void OnSeatRequest(SeatRequest request)
    {
        if (IsNew || !_epoch.Voters.Contains(_self))
        {
            return;
        }

        if (!_options.TakesRequests)
        {
            RefuseSeat(request.From, MemberChangeAccess.Off.Refusal());
            return;
        }

        if (_change is not null || _epoch.IsJoint || !_context.ChangesMembers)
        {
            return;
        }

        var isVoter = _epoch.Voters.Contains(request.From);
        if (isVoter && (_epoch.Identity?.JournalOf(request.From) is null or 0 || _epoch.Seats(request.From, request.Journal)))
        {
            return;
        }

        ReplicaId[] one = [request.From];
        Begin(isVoter ? new ChangeMembers([], one) : new ChangeMembers(one, []), ended =>
        {
            if (ended.Error is { } error)
            {
                RefuseSeat(request.From, error);
                return;
            }

            _log.Warning(isVoter ? "{0} has taken the vote of {1}, which has lost its journal and asks for another one"
                : "{0} has given {1} a vote, which had one with another journal", _self, request.From);
        });
    }

    private void RefuseSeat(ReplicaId asker, string reason)
    {
        if (IsNewRefusal($"{asker}: {reason}"))
        {
            _log.Warning("{0} has lost its journal and asks {1} for a vote, in vain: {2}", asker, _self, reason);
        }

        Send(asker, new SeatRefusal(_self, reason));
    }

    private void OnSeatRefusal(SeatRefusal refusal)
    {
        var reason = refusal.Reason.ReplaceLineEndings(" ");
        reason = reason.Length <= MaxReasonLength ? reason : reason[..MaxReasonLength];
        if (!_asksForSeat || !IsNewRefusal(reason))
        {
            return;
        }

        _refusal = $"{refusal.From} gives it no vote for this empty one: {reason}";
        if (_past is { Identity: { } identity } past && IsNew)
        {
            DenyLost(past, identity);
        }
        else
        {
            _log.Warning("{0} asks for the vote that it had; {1}", _self, _refusal);
        }
    }

    /// <summary>It is asked for again and again, and refused for the same reason.</summary>
    private bool IsNewRefusal(string reason) => _refusals.Count < MaxRefusals && _refusals.Add(reason);

    /// <summary>It had a vote in that epoch, with another journal.</summary>
    private void DenyLost(Epoch past, DeploymentIdentity identity) => Deny(
        $"{_self} has lost the journal with which it votes in deployment {identity}, and answers nothing; {WayBack(past, identity)}");

    private string BeginAnew => "To bootstrap a new cluster without the old data, stop all replicas, "
        + (_context.Store.IsVolatile ? "" : "move every data directory aside, ")
        + (_options.MayBootstrap ? "and start them" : "and start them with --bootstrap on");

    /// <summary>What helps a replica that has lost its journal, or what goes on.</summary>
    private string WayBack(Epoch past, DeploymentIdentity identity)
    {
        ReplicaId[] left = [.. past.Voters.Where(voter => voter != _self && !HasLost(voter, identity))];
        if (left.Length == 0)
        {
            return $"so have all other voters, and nobody is left to give it a vote. {BeginAnew}";
        }

        if (2 * left.Length <= past.Voters.Length)
        {
            return $"of its voters only {string.Join(", ", left)} {(left.Length == 1 ? "is" : "are")} left, "
                + "too few to give it a vote. Only a lost journal brings the cluster back. "
                + $"The data on {string.Join(", ", left)} may be the last copy, so keep it. "
                + $"Save it with `paxi backup FILE --read any --id {left[0]}`, or with `paxi backup FILE --data DIR` "
                + $"if that replica is stopped, and restore it into a new cluster. {BeginAnew}";
        }

        return !_context.ChangesMembers ? "its protocol cannot change its members, so only that journal can bring it back"
            : _refusal.Length > 0 ? _refusal
            : EpochJournal.Find(_context.Store) is not null ? "this one is from before its replacement. To vote again, "
                + "stop it, move its data directory aside, and start it with --join ADDRESS of another replica"
            : _first!.Asks ? "it asks the other voters for a vote for this empty one"
            : "to replace it by this empty one, start it with --join ADDRESS of another replica";
    }

    /// <summary>It runs, as new, with another journal than the one that it votes with.</summary>
    private bool HasLost(ReplicaId voter, DeploymentIdentity identity) =>
        _peers.NumberOf(voter) == 0 && identity.JournalOf(voter) != 0
        && _identities.TryGetValue(voter, out var heard) && heard.Identity.Journal != identity.JournalOf(voter);

    private bool HasLost(ReplicaId voter) => _epoch.Identity is { } identity && HasLost(voter, identity);
}
