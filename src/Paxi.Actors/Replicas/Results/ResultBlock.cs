using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>The results for one client session, encoded as in <see cref="Clients.ClientReplies"/>.</summary>
public sealed record ResultBlock(ulong Session, int Count, ReadOnlyMemory<byte> Results)
{
    /// <summary>In the last block of a batch, the commands of any session whose results were omitted.</summary>
    internal IReadOnlyList<DropNotice>? Omitted { get; init; }
}
