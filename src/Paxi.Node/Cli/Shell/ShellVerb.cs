namespace Paxi.Node.Cli.Shell;

/// <summary><c>paxi shell</c>.</summary>
internal static class ShellVerb
{
    public static Verb Create(CliContext context, ShellCommands commands)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json("as if each command had --json"));
        var verb = new Verb("shell", VerbGroup.Store, "The same at a prompt, with completion", "paxi shell")
        {
            InShell = false,
            KeepsInterrupts = true,
            Notes =
            [
                "One client serves the whole session. Tab completes verbs, options, replicas and keys used lately; Up and Down walk the history.",
                "Ctrl-C stops the command under way, Ctrl-D or exit ends the shell. Piped, it reads a command a line and ends with the last one's exit status.",
            ],
        };
        verb.Add(config);
        verb.Add(json);
        verb.RunsOnCluster(context, config, (parsed, cluster, cancellation) =>
            new ShellSession(context, cluster, commands) { IsJson = parsed.GetValue(json) }.RunAsync(cancellation));
        return verb;
    }
}
