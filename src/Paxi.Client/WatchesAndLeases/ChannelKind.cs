namespace Paxi.Client.WatchesAndLeases;

/// <summary>The properties that watches must have in common to share a <c>WatchChannel</c>.</summary>
internal readonly record struct ChannelKind(bool WantsPrevious, bool IsPinned, bool IsCutOff);
