namespace Paxi.Actors.Replicas;

/// <summary>The results for one client session, encoded as in <see cref="Clients.ClientReplies"/>.</summary>
public sealed record ResultBlock(ulong Session, int Count, ReadOnlyMemory<byte> Results);
