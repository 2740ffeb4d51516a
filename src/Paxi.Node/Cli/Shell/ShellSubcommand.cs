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
                "Ctrl-C stops the current command, and Ctrl-D or exit quits.",
                "A script from a pipe stops at the first command that is invalid or fails, and exits with its status. "
                + "After the line set +e, only an invalid command stops it.",
                "Quotes, backslashes and comments work as in sh, so a value can have several lines. Operators and "
                + "expansions, such as ; and $, must be in single quotes. If not, a script stops with status 2.",
            ],
        };
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnCluster(context, config, (parsed, cluster, cancellation) =>
            new ShellSession(context, cluster, commands) { IsJson = parsed.GetValue(json) }.RunAsync(cancellation));
        return subcommand;
    }
}
