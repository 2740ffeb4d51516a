namespace Paxi.Client.WatchesAndLeases;

/// <summary>The properties in which all watches of a channel agree.</summary>
internal readonly record struct ChannelKind(bool WantsPrevious, bool IsPinned, bool IsCutOff);
