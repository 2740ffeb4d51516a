namespace Paxi.Node.Cli;

/// <summary><c>paxi shell</c>: runs subcommands from a prompt or a script over one connection.</summary>
internal static class ShellSubcommand
{
    public static Subcommand Create(CliContext context, ShellCommands commands)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json("add --json to every command"));
        var subcommand = new Subcommand("shell", HelpGroup.Store, "Run commands at an interactive prompt", "paxi shell")
        {
            InShell = false,
            KeepsInterrupts = true,
            Notes =
            [
                "All commands share one client. Tab completes commands, options, replicas and recent keys. "
                + "Up and Down browse the history.",
                "Ctrl-C stops the current command, and Ctrl-D or exit quits. From a pipe, "
                + "the shell reads one command per line and exits with the status of the last one.",
            ],
        };
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnCluster(context, config, (parsed, cluster, cancellation) =>
            new ShellSession(context, cluster, commands) { IsJson = parsed.GetValue(json) }.RunAsync(cancellation));
        return subcommand;
    }
}
