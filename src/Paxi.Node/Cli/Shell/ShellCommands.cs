using System.CommandLine;

namespace Paxi.Node.Cli;

/// <summary>The command line that a shell offers at its prompt.</summary>
/// <param name="Create">Builds the commands for the shell's context.</param>
/// <param name="RunAsync">Runs the words of one line, and returns the exit status.</param>
internal sealed record ShellCommands(
    Func<CliContext, RootCommand> Create,
    Func<RootCommand, IReadOnlyList<string>, CliContext, CancellationToken, Task<int>> RunAsync);
