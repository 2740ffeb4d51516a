using Akka.Actor;
using Paxi.Actors.CustomStateMachines;

namespace Paxi.Actors.Replicas;

/// <summary><see cref="MachineActor"/> → gateway: a heartbeat has arrived during a <see cref="RollCall"/>.</summary>
internal sealed record RollCallAnswered : INoSerializationVerificationNeeded, IAdmissionMessage
{
    public static readonly RollCallAnswered Instance = new();
}
