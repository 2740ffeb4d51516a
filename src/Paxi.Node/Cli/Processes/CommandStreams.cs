namespace Paxi.Node.Cli;

/// <summary>How the standard streams of a user's command differ from those of this process.</summary>
internal readonly record struct CommandStreams(bool HasEmptyInput, bool OutputToError);
