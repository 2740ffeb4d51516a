namespace Paxi.Actors.Replicas;

/// <summary>The results of one block, encoded as in <see cref="Clients.ClientReplies"/>.</summary>
public sealed record ResultBlock(ulong Session, int Count, ReadOnlyMemory<byte> Results);
