using Paxi.Actors.Gateway;

namespace Paxi.Actors.Replicas;

/// <summary>A message that the gateway passes to its <see cref="AdmissionFilter"/>.</summary>
internal interface IAdmissionMessage;
