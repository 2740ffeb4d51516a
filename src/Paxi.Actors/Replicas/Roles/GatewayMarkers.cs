using Paxi.Actors.Gateway;

namespace Paxi.Actors.Replicas;

/// <summary>A message that the gateway passes to its <see cref="AdmissionFilter"/>.</summary>
internal interface IAdmissionMessage;

/// <summary>A message that the gateway passes to its <see cref="RequestRouter"/>.</summary>
internal interface IRequestRouterMessage;

/// <summary>A message that the gateway passes to its <see cref="ReplyRouter"/>.</summary>
internal interface IReplyRouterMessage;
