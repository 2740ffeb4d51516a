using Akka.Actor;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Replicas;

/// <summary>Collects the status of every role that answers in time, and forwards it.</summary>
internal sealed class StatusCollector : UntypedActor
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    private readonly ReplicaId _id;
    private readonly ReplicaState _state;
    private readonly string _reason;
    private readonly IReadOnlyList<IActorRef> _roles;
    private readonly RoleStatus?[] _answers;
    private readonly IActorRef _requester;
    private readonly HealthRules? _health;
    private int _missingAnswers;

    public StatusCollector(
        ReplicaId id, ReplicaState state, string reason, IReadOnlyList<IActorRef> asked, IActorRef asker,
        HealthRules? health)
    {
        (_id, _state, _reason, _roles, _requester, _health) = (id, state, reason, asked, asker, health);
        _answers = new RoleStatus?[asked.Count];
        _missingAnswers = asked.Count;
    }

    public static Props Props(
        ReplicaId id, ReplicaState state, string reason, IReadOnlyList<IActorRef> asked, IActorRef asker,
        HealthRules? health) =>
        Akka.Actor.Props.Create(() => new StatusCollector(id, state, reason, asked, asker, health));

    protected override void PreStart()
    {
        foreach (var role in _roles)
        {
            role.Tell(StatusQuery.Instance);
        }

        SetReceiveTimeout(s_timeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RoleStatus status:
                for (var index = 0; index < _roles.Count; index++)
                {
                    if (_answers[index] is null && _roles[index].Equals(Sender))
                    {
                        _answers[index] = status;
                        _missingAnswers--;
                        break;
                    }
                }

                if (_missingAnswers == 0)
                {
                    Finish();
                }

                break;
            case ReceiveTimeout:
                Finish();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Finish()
    {
        var access = RemoteAccess.Find(Context.System)?.CompareRules()?.ToRole();
        var status = new ReplicaStatus(_id, _state, _reason, [.. _answers.Append(access).OfType<RoleStatus>()]);
        _requester.Tell(status with { Reason = _health?.FindProblem(status.Parse()) ?? _reason });
        Context.Stop(Self);
    }
}
