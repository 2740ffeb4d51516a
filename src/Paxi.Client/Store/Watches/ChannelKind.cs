namespace Paxi.Actors.Store;

/// <summary>The properties that watches must have in common to share a <see cref="WatchChannel"/>.</summary>
/// <param name="IsPerKey">Whether each key has its own log. The next two properties apply only then.</param>
/// <param name="IsPinned">Whether a refused read fails instead of moving the client to another replica.</param>
/// <param name="IsCutOff">Whether the replica reaches no quorum for the range.</param>
internal readonly record struct ChannelKind(bool WantsPrevious, bool IsPerKey, bool IsPinned, bool IsCutOff);
