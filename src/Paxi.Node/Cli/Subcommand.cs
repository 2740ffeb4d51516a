using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>The heading under which <c>paxi --help</c> lists a subcommand.</summary>
internal enum HelpGroup
{
    Run,
    Store,
    Inspect,
    Break,
}

/// <summary>A subcommand of the program, with its arguments, its action and a working example.</summary>
internal sealed class Subcommand : Command
{
    public Subcommand(string name, HelpGroup group, string description, string example)
        : base(name, description) => (Group, Example) = (group, example);

    public HelpGroup Group { get; }

    /// <summary>A whole command line.</summary>
    public string Example { get; }

    /// <summary>The help lines below the options, which explain the output and the exit status.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>Whether the subcommand is available in <c>paxi shell</c>.</summary>
    public bool InShell { get; init; } = true;

    /// <summary>Whether Ctrl-C is left to the subcommand or the runtime, instead of cancelling its token.</summary>
    public bool KeepsInterrupts { get; init; }

    /// <summary>Whether the subcommand handles SIGHUP itself. Otherwise the signal has the effect of SIGTERM.</summary>
    public bool KeepsHangups { get; init; }

    /// <summary>Whether it sends store commands that a replica may accept only from its own machine.</summary>
    public bool AdministersStore { get; init; }

    /// <summary>The argument that holds the command line of another program, which belongs after <c>--</c>.</summary>
    public Argument? OtherCommand { get; init; }

    /// <summary>Sets an action that needs a cluster, and adds <c>--at</c> and the credential options.</summary>
    public void RunsOnCluster(
        CliContext context, Option<string?> config, Func<ParseResult, IClusterAccess, CancellationToken, Task<int>> action)
    {
        var at = AtOption.Create();
        Options.Insert(Options.IndexOf(config) + 1, at);
        var credentials = new CredentialOptions();
        foreach (var option in credentials.All)
        {
            option.Hidden = context.InShell;
            Add(option);
        }

        SetAction(async (parsed, cancellation) =>
        {
            try
            {
                await using var cluster = await OpenAsync(
                    context, parsed, parsed.GetValue(at), parsed.GetValue(config),
                    credentials.Read(parsed, context.Credentials), cancellation);
                return await action(parsed, cluster, cancellation);
            }
            catch (NoAnswerException silence)
            {
                context.Error.WriteLine($"{context.NameOf(Name)}: {silence.Message}");
                return ExitStatus.Failed;
            }
        });
    }

    /// <summary>Like <see cref="RunsOnCluster"/>, but first looks up the current addresses of the voters.</summary>
    public void RunsOnReplicas(
        CliContext context, Option<string?> config,
        Func<ParseResult, IClusterAccess, CancellationToken, Task<int>> action) =>
        RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            await cluster.FollowVotersAsync(cancellation);
            return await action(parsed, cluster, cancellation);
        });

    private async Task<IClusterAccess> OpenAsync(
        CliContext context, ParseResult parsed, string? at, string? config, SettingsOverrides credentials, CancellationToken cancellation)
    {
        if (context.InShell && at is not null)
        {
            throw new UsageException("pass --at to paxi shell itself; a session uses only one cluster");
        }

        var hasCredentials = credentials != SettingsOverrides.None;
        if (context.InShell && hasCredentials)
        {
            throw new UsageException("pass the token or certificate to paxi shell itself; a session has only one user");
        }

        var timeout = Given<TimeSpan?>(parsed, "--timeout");
        if (await Files.LoadAsync(() => AtOption.Choose(at, config, context.At, timeout, credentials), cancellation) is not { } inquiry)
        {
            if (context.FindsLocalCluster && LocalLookup.ReplicaToAsk(config) is { } local)
            {
                return new ClusterAccess(await LocalLookup.FindAsync(local, credentials, timeout, cancellation));
            }

            var configured = await Files.LoadAsync(
                () => hasCredentials ? ClusterAccess.Load(config, credentials)
                    : context.OpenCluster(config),
                cancellation);
            if (!configured.Settings.IsNodeFile)
            {
                return configured;
            }

            inquiry = AtOption.ForNodeFile(configured.Settings, timeout);
            await configured.DisposeAsync();
        }

        var (told, source, isForwarded, route) = await inquiry.AskAsClientAsync(cancellation);
        return new ClusterAccess(told.ForClient(source, inquiry.Own), told.HasVote(told.From) ? told.From : null, route)
        {
            AdministersStore = AdministersStore,
            IsForwarded = isForwarded,
        };
    }

    /// <summary>The value of an option that not every subcommand has.</summary>
    private T? Given<T>(ParseResult parsed, string name) =>
        Options.FirstOrDefault(option => option.Name == name) is Option<T> found ? parsed.GetValue(found) : default;
}
