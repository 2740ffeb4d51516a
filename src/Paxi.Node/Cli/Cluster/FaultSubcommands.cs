using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>crash drop slow flaky partition heal</c>: asks replicas over REST to inject faults into their own links, or to
/// end them.
/// </summary>
internal static class FaultSubcommands
{
    private const string Ends = "The fault ends after S seconds. To end it sooner, run paxi heal.";
    private const string Restarts =
        "The replica restarts after S seconds. To restart it sooner, repeat the command with a shorter time.";
    private const string Switch =
        "The cluster must run with paxi.admin = on, as the sample cluster.hocon does. "
        + "A fault affects only the protocol, not Akka.Cluster.";

    public static IEnumerable<Subcommand> Create(CliContext context) =>
        [Crash(context), Drop(context), Slow(context), Flaky(context), Partition(context), Heal(context)];

    private static Subcommand Crash(CliContext context)
    {
        var (id, seconds) = (Inputs.Replica("ID", "the replica"), Inputs.FaultTime());
        var subcommand = New("crash", "Stop a replica, then restart it from its journal", "paxi crash 1.1 5", Restarts);
        subcommand.Add(id);
        subcommand.Add(seconds);
        return Runs(context, subcommand, parsed => new Request(
            [parsed.GetRequiredValue(id)], parsed.GetRequiredValue(seconds), "",
            $"{parsed.GetRequiredValue(id)} is down"));
    }

    private static Subcommand Drop(CliContext context)
    {
        var (from, to, seconds) = Link();
        var subcommand = New("drop", "Drop all messages from one replica to another", "paxi drop 1.1 1.2 5");
        subcommand.Add(from);
        subcommand.Add(to);
        subcommand.Add(seconds);
        return Runs(context, subcommand, parsed => OnLink(parsed, from, to, seconds, "", "all messages are dropped"));
    }

    private static Subcommand Slow(CliContext context)
    {
        var (from, to, seconds) = Link();
        var delay = Inputs.Milliseconds();
        var subcommand = New("slow", "Delay messages from one replica to another", "paxi slow 1.1 1.2 50 5");
        subcommand.Add(from);
        subcommand.Add(to);
        subcommand.Add(delay);
        subcommand.Add(seconds);
        return Runs(context, subcommand, parsed =>
            OnLink(parsed, from, to, seconds, $"&ms={Number(parsed.GetRequiredValue(delay))}",
                $"messages are delayed by {Number(parsed.GetRequiredValue(delay))} ms"));
    }

    private static Subcommand Flaky(CliContext context)
    {
        var (from, to, seconds) = Link();
        var probability = Inputs.Probability();
        var subcommand = New("flaky", "Drop messages between two replicas at random", "paxi flaky 1.1 1.2 0.3 5");
        subcommand.Add(from);
        subcommand.Add(to);
        subcommand.Add(probability);
        subcommand.Add(seconds);
        return Runs(context, subcommand, parsed =>
            OnLink(parsed, from, to, seconds, $"&p={Number(parsed.GetRequiredValue(probability))}",
                $"messages are dropped with probability {Number(parsed.GetRequiredValue(probability))}"));
    }

    private static Subcommand Partition(CliContext context)
    {
        var (seconds, ids) =
            (Inputs.FaultTime(), Inputs.Replicas("ID", "the replicas on one side; all others are on the other"));
        var subcommand = New("partition", "Isolate some replicas from all others", "paxi partition 5 1.1 1.2");
        subcommand.Add(seconds);
        subcommand.Add(ids);
        return Runs(context, subcommand, parsed =>
        {
            var side = parsed.GetRequiredValue(ids);
            return new Request([], parsed.GetRequiredValue(seconds), $"&ids={string.Join(',', side)}",
                $"{string.Join(' ', side)} | all others")
            {
                Asked = null,
                Side = [.. side],
                FirstWord = parsed.GetResult(seconds)!.Tokens[0].Value,
            };
        });
    }

    private static Subcommand Heal(CliContext context) => Runs(
        context,
        New("heal", "End all injected network faults", "paxi heal",
            "This ends every drop, slow, flaky and partition. It does not restart a replica after paxi crash."),
        static _ => new Request([], Seconds: null, "/partition?heal=all", "the injected network faults have ended")
        {
            Asked = null,
        });

    private static Subcommand New(string name, string description, string example, string note = Ends) =>
        new(name, HelpGroup.Break, description, example) { Notes = [note, Switch] };

    private static (Argument<ReplicaId> From, Argument<ReplicaId> To, Argument<double> Seconds) Link() =>
        (Inputs.Replica("FROM", "the sending replica"), Inputs.Replica("TO", "the receiving replica"),
            Inputs.FaultTime());

    private static Request OnLink(
        ParseResult parsed, Argument<ReplicaId> from, Argument<ReplicaId> to, Argument<double> seconds, string query,
        string what)
    {
        var (sender, receiver) = (parsed.GetRequiredValue(from), parsed.GetRequiredValue(to));
        return sender != receiver
            ? new Request([sender, receiver], parsed.GetRequiredValue(seconds), $"&id={receiver}{query}",
                $"{sender} -> {receiver}: {what}")
            { Asked = [sender] }
            : throw new UsageException($"FROM and TO must be different replicas; both are {sender}");
    }

    private static Subcommand Runs(CliContext context, Subcommand subcommand, Func<ParseResult, Request> read)
    {
        var (config, json) = (Inputs.Config(), Inputs.Json());
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var request = read(parsed);
            var replicas = await FindReplicasAsync(cluster, request, cancellation);
            ReplicaId[] ids = [.. replicas.Select(static replica => replica.Id)];
            foreach (var id in request.Named.Concat(request.Side))
            {
                CheckMember(cluster, ids, id);
            }

            if (ReplicaId.TryParse(request.FirstWord, out var first) && ids.Contains(first))
            {
                throw new UsageException(
                    $"S, the time in seconds, comes first, as in {subcommand.Example}; {first} is a replica");
            }

            if (request.Side.Length == ids.Length)
            {
                throw new UsageException(
                    "the list of IDs must not include every replica, because a partition needs two sides");
            }

            var asked = replicas.Where(replica => request.Asked?.Contains(replica.Id) ?? true);
            cancellation.ThrowIfCancellationRequested();
            try
            {
                var path = request.Seconds is { } seconds
                    ? $"/{subcommand.Name}?t={Number(seconds)}{request.Query}"
                    : request.Query;
                var answers = await cluster.Admin.AskAllAsync(asked, AdminCalls.Fault(path), cancellation);
                return Finish(context, subcommand.Name, request, answers, parsed.GetValue(json));
            }
            catch (OperationCanceledException)
            {
                context.Error.WriteLine(
                    $"{context.NameOf(subcommand.Name)}: interrupted; the fault may or may not be active");
                return ExitStatus.Undecided;
            }
        });
        return subcommand;
    }

    /// <summary>The configured replicas, and the voters that joined later if the request can concern them.</summary>
    private static async Task<ImmutableArray<ReplicaAddress>> FindReplicasAsync(
        IClusterAccess cluster, Request request, CancellationToken cancellation)
    {
        if (request.Asked is not null && request.Named.All(cluster.Settings.Ids.Contains))
        {
            return cluster.Settings.Replicas;
        }

        var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
        return await JoinedVoters.FindAllAsync(status, cluster.Admin, cancellation);
    }

    private static void CheckMember(IClusterAccess cluster, ReplicaId[] ids, ReplicaId id)
    {
        if (!ids.Contains(id))
        {
            throw new UsageException(
                $"{id} is not a replica of {cluster.Settings.Source}; "
                + $"use {Inputs.OneOf([.. ids.Select(known => known.ToString())])}");
        }
    }

    private static int Finish(
        CliContext context, string subcommand, Request request, ImmutableArray<ReplicaAnswer<Accepted>> answers,
        bool json)
    {
        var failed = answers.Where(answer => answer.Problem is not null).ToImmutableArray();
        if (failed.Length < answers.Length && !json)
        {
            context.Out.WriteLine(request.Seconds switch
            {
                null when failed.IsEmpty => request.What,
                null => $"{request.What} at {answers.Length - failed.Length} of {answers.Length} replicas",
                > 0 and var seconds => $"{request.What}, for {Number(seconds)} s",
                _ when subcommand == "crash" => $"{request.What}, until you repeat the command with a short duration",
                _ => $"{request.What}, until you run {context.NameOf("heal")}",
            });
        }

        foreach (var answer in failed)
        {
            context.Error.WriteLine($"{context.NameOf(subcommand)}: {answer.Id}: {answer.Problem}");
        }

        if (json)
        {
            JsonLine.Print(context.Out, writer =>
            {
                writer.WriteString("fault", subcommand);
                if (request.Seconds is { } seconds)
                {
                    writer.WriteNumber("seconds", seconds);
                }

                writer.WriteStartArray("replicas");
                foreach (var answer in answers)
                {
                    writer.WriteStartObject();
                    writer.WriteString("id", answer.Id.ToString());
                    writer.WriteBoolean("ok", answer.Problem is null);
                    writer.WriteString("error", answer.Problem);
                    writer.WriteEndObject();
                }

                writer.WriteEndArray();
            });
        }

        return failed.IsEmpty ? ExitStatus.Good
            : failed.All(static answer => answer.IsUndecided) ? ExitStatus.Undecided
            : ExitStatus.Failed;
    }

    private static string Number(double value) => value.ToString("0.######", CultureInfo.InvariantCulture);

    /// <param name="Named">The replicas that the command line names; they must be known.</param>
    /// <param name="Seconds">The duration of the fault; null if the request ends faults.</param>
    /// <param name="Query">The part of the query after <c>?t=</c>. Without a duration, the path and query.</param>
    /// <param name="What">A short description of the fault.</param>
    private sealed record Request(ImmutableArray<ReplicaId> Named, double? Seconds, string Query, string What)
    {
        /// <summary>The replicas that receive the request; null for all.</summary>
        public ImmutableArray<ReplicaId>? Asked { get; init; } = Named;

        /// <summary>For a partition: the argument in the position of the duration.</summary>
        public string FirstWord { get; init; } = "";

        /// <summary>For a partition: one side of it.</summary>
        public ImmutableArray<ReplicaId> Side { get; init; } = [];
    }
}
