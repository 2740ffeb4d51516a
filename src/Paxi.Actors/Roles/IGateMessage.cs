namespace Paxi.Actors.Replicas;

/// <summary>A message to the gateway that is for its <see cref="Gate"/>.</summary>
internal interface IGateMessage;
