using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>The options <c>--id --config --timeout --json</c> of the store's subcommands, and their output.</summary>
/// <param name="timeoutHelp">The help text of <c>--timeout</c>, if that is not the timeout of one command.</param>
internal sealed class CommonOptions(string? timeoutHelp = null)
{
    /// <summary>Whether the protocol of the last command's cluster has log slots.</summary>
    private bool _hasSlots = true;

    /// <summary>The cancellation token of the last command.</summary>
    private CancellationToken _interrupt;

    public Option<string?> Config { get; } = Inputs.Config();

    private Option<ReplicaId?> Id { get; } = Inputs.Id(
        "the replica to ask first (default: the one at --at, or the first in the configuration)");

    private Option<TimeSpan?> Timeout { get; } = Inputs.Timeout(timeoutHelp);

    private Option<bool> Json { get; } = Inputs.Json();

    /// <summary>Adds the options. The subcommand's own options come first in its help.</summary>
    public void AddTo(Subcommand subcommand, params Option[] own)
    {
        foreach (var option in (IEnumerable<Option>)[.. own, Id, Timeout, Config, Json])
        {
            subcommand.Add(option);
        }
    }

    public bool IsJson(ParseResult parsed) => parsed.GetValue(Json);

    public TimeSpan? TimeoutOf(ParseResult parsed) => parsed.GetValue(Timeout);

    public ReplicaId? IdOf(ParseResult parsed) => parsed.GetValue(Id);

    /// <summary>The replica to ask first, which must be one of the cluster.</summary>
    public ReplicaId? FirstOf(ParseResult parsed, IClusterAccess cluster) => parsed.GetValue(Id) is { } id ? cluster.Settings.Find(id).Id : null;

    public Task<Reply> SendAsync(ParseResult parsed, IClusterAccess cluster, Paxi.Actors.Clients.Command command, CancellationToken cancellation)
    {
        var first = FirstOf(parsed, cluster);
        _interrupt = cancellation;
        _hasSlots = ClusterOrder.HasSlots(cluster.Settings.Algorithm);
        return cluster.SendAsync(command with { Timeout = parsed.GetValue(Timeout) }, first, cancellation);
    }

    /// <summary>Prints any error, and the JSON object if it was requested. Returns the exit status.</summary>
    /// <param name="context">Where to print.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="subcommand">The name of the subcommand, for the error message.</param>
    /// <param name="key">The command's key.</param>
    /// <param name="reply">The command's reply.</param>
    /// <param name="valueName">The JSON property for the reply's value.</param>
    /// <param name="done">The exit status for success.</param>
    public int Finish(CliContext context, ParseResult parsed, string subcommand, string key, Reply reply, string valueName, int done)
    {
        switch (reply.Outcome)
        {
            case Outcome.Failed:
                context.Error.WriteLine($"{context.NameOf(subcommand)}: failed, without effect: {reply.Error}");
                break;
            case Outcome.Unknown:
                context.Error.WriteLine(subcommand == "get"
                    ? $"{context.NameOf("get")}: not answered: {reply.Error}"
                    : $"{context.NameOf(subcommand)}: unknown whether it took effect: {reply.Error}");
                break;
        }

        if (IsJson(parsed))
        {
            PrintJson(context, subcommand, key, reply, valueName, _hasSlots);
        }

        return reply.Outcome switch
        {
            Outcome.Done => done,
            _ when _interrupt.IsCancellationRequested && (reply.Outcome == Outcome.Failed || subcommand == "get") => ExitStatus.Interrupted,
            Outcome.Failed => ExitStatus.Failed,
            _ => ExitStatus.Undecided,
        };
    }

    private static void PrintJson(CliContext context, string subcommand, string key, Reply reply, string valueName, bool hasSlots) => JsonLine.Print(context.Out, json =>
    {
        var isDone = reply.Outcome == Outcome.Done;
        json.WriteKey("key", key);
        json.WriteString("outcome", reply.Outcome switch { Outcome.Done => "done", Outcome.Failed => "failed", _ => "unknown" });
        json.WriteString("error", reply.Error);
        if (!isDone)
        {
            json.WriteString("failure", FailureNames.Of(reply.FailureKind));
        }

        if (reply.IsValueKnown)
        {
            JsonLine.WriteValue(json, valueName, isDone ? reply.Value : null);
        }

        if (subcommand == "cas")
        {
            json.WriteBoolean("swapped", isDone && reply.Swapped);
        }

        if (isDone && hasSlots)
        {
            json.WriteNumber("slot", reply.Slot);
            json.WriteString("ballot", reply.Ballot.ToString());
            json.WriteNumber("executed", reply.Executed);
            // The ballot names the leader or key owner that decided. Reply.Leader is only a routing hint.
            json.WriteString("leader", (reply.Ballot.IsZero ? reply.Leader : reply.Ballot.Owner).ToString());
        }
    });
}
