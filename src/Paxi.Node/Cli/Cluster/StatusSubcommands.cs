using System.CommandLine;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary><c>status</c> and <c>owner</c>: query all replicas concurrently for their state and their leader.</summary>
internal static class StatusSubcommands
{
    public static IEnumerable<Subcommand> Create(CliContext context) => [Status(context), Owner(context)];

    private static Subcommand Status(CliContext context)
    {
        var id = Inputs.Id("show only this replica, with the details of each of its roles");
        var (config, json) = (Inputs.Config(), Inputs.Json());
        var timeout = Inputs.Timeout("seconds to wait for each replica (default: 3 after its name is resolved)");
        var check = new Option<bool>("--check")
        {
            Description = "fail unless enough voters are running and connected to read and write every key",
            Arity = ArgumentArity.Zero,
        };
        var subcommand = new Subcommand(
            "status", HelpGroup.Inspect, "Show the state, role and lag of each replica", "paxi status")
        {
            Notes =
            [
                "Columns: executed is the last slot that the replica executed, and lag is how many slots it is behind "
                + "the most advanced replica. The cluster column shows each replica's Akka.Cluster status, "
                + "which does not affect its vote or its health.",
                "Protocols such as wpaxos add three columns: owns (keys that the replica leads), "
                + "steals/min (keys that it took over in the last minute) and holds (keys that it stores).",
                "Exit status: 0 at least one replica answers, 1 none does. With --check: 0 the cluster has a quorum, "
                + "1 it has none or the replica of --id is not healthy, 3 that cannot be determined. "
                + "Without --id, the check also exits with 1 if a replica cannot reload its access rules.",
                "With --check and --id, the command waits until a replica that has just started can vote in an "
                + "election. That takes up to lease.duration.",
            ],
        };
        foreach (var option in (Option[])[id, check, timeout, config, json])
        {
            subcommand.Add(option);
        }

        subcommand.RunsOnCluster(context, config, async (parsed, cluster, cancellation) =>
        {
            var only = parsed.GetValue(id);
            using var timed = parsed.GetValue(timeout) is { } limit ? cluster.CreateAdmin(limit) : null;
            var listed = await ClusterStatus.ReadAsync(cluster.Settings, timed ?? cluster.Admin, cancellation);
            var all = await JoinedVoters.IncludeAsync(listed, timed ?? cluster.Admin, cancellation);
            var quorum = parsed.GetValue(check) ? QuorumCheck.Of(all, cluster.Settings.Section) : null;
            var status = all;
            if (only is { } one)
            {
                if (all.Replicas.All(replica => replica.Id != one))
                {
                    // This throws the error for an unknown replica.
                    cluster.Settings.Find(one);
                }

                status = status with { Replicas = [status.Replicas.First(replica => replica.Id == one)] };
            }

            var remarks = only is null && !all.HasSeveralClusters
                ? await ReadRemarksAsync(all, timed ?? cluster.Admin, cancellation)
                : null;
            if (parsed.GetValue(json))
            {
                StatusScreen.PrintJson(
                    context, status, hasRoles: only is not null, quorum, AccessCheck.RulesDiffer(all), remarks);
            }
            else if (only is not null)
            {
                StatusScreen.PrintOne(context, status.Replicas[0], all.LacksVote(status.Replicas[0]));
            }
            else
            {
                StatusScreen.Print(context, status);
                remarks?.Print(context);
                if (quorum is null)
                {
                    PrintConnectivity(context, all, QuorumCheck.Of(all, cluster.Settings.Section));
                }
            }

            // A problem with the access rules is printed here, unless --check prints it below as its verdict.
            if (!parsed.GetValue(json) && ClusterVerdict.OfAccessRules(all) is { } access
                && (quorum is null || ClusterVerdict.Of(all, quorum) != access))
            {
                context.Out.WriteLine($"\n{Styled.Wrap(context, access.Line)}");
            }

            if (quorum is null)
            {
                // Without --check, any answer is a success.
                return status.Answering > 0 ? ExitStatus.Good : ExitStatus.Failed;
            }

            var verdict = ClusterVerdict.Of(all, quorum);
            var hasPrefixAtRisk = quorum.Risks.Any(static risk => risk.Prefixes.Count > 0);
            if (!parsed.GetValue(json) && (verdict.Severity != Severity.Healthy || hasPrefixAtRisk))
            {
                context.Out.WriteLine($"\n{Styled.Wrap(context, verdict.Line)}");
            }

            if (quorum.HasQuorum != true)
            {
                context.Error.WriteLine($"{context.NameOf(subcommand.Name)}: {quorum.Summary}");
            }
            else if (!parsed.GetValue(json))
            {
                context.Out.WriteLine($"\n{Styled.Wrap(context, quorum.Summary)}");
            }

            if (only is not null
                && (all.LacksVote(status.Replicas[0]) ? ReasonMarkers.NoVote : quorum.WhyUnhealthy(status.Replicas[0]))
                    is { } problem)
            {
                context.Error.WriteLine(
                    $"{context.NameOf(subcommand.Name)}: replica {only} is not healthy: {ValueText.Escape(problem)}");
                return ExitStatus.Failed;
            }

            // The next step of a rolling restart may stop the leader, and the election then needs this vote.
            if (only is not null && status.Replicas[0].Parsed.Protocol.InheritedLease is { Ticks: > 0 } lease)
            {
                await Task.Delay(lease, cancellation);
            }

            // A rolling restart asks with --id whether a replica serves, which it does with its previous rules.
            if (only is null && all.Replicas.Where(AccessCheck.HasFailedReload).ToArray() is [_, ..] stale)
            {
                context.Error.WriteLine($"{context.NameOf(subcommand.Name)}: the access rules cannot be reloaded at "
                    + $"{string.Join(", ", stale.Select(static line => line.Id))}; see the log there for the reason");
                return ExitStatus.Failed;
            }

            return quorum.HasQuorum switch
            {
                true => ExitStatus.Good,
                false => ExitStatus.Failed,
                null => ExitStatus.Undecided,
            };
        });
        return subcommand;
    }

    private static async Task<StatusRemarks> ReadRemarksAsync(
        ClusterStatus status, AdminClient admin, CancellationToken cancellation)
    {
        var voters = status.Replicas.Where(line => line.Status is not null && !status.LacksVote(line))
            .Select(static line => line.Replica);
        return new StatusRemarks(status, await VoterSettings.ReadAsync(voters, admin, cancellation));
    }

    /// <summary>Prints the problems that the table of replicas does not show.</summary>
    private static void PrintConnectivity(CliContext context, ClusterStatus status, QuorumCheck quorum)
    {
        var line = quorum.CutLinks.Count > 0 || status.Replicas.Any(static one => !one.Parsed.Links.Duplicates.IsEmpty)
            ? ClusterVerdict.Of(status, quorum).Line
            : quorum.Prefixes.Count > 0 ? quorum.Summary
            : null;
        if (line is not null)
        {
            context.Out.WriteLine($"\n{Styled.Wrap(context, line)}");
        }
    }

    private static Subcommand Owner(CliContext context)
    {
        var (key, config, json) = (Inputs.Key(), Inputs.Config(), Inputs.Json());
        var subcommand = new Subcommand(
            "owner", HelpGroup.Inspect, "Show which replica is the leader for a key", "paxi owner 42")
        {
            Notes =
            [
                "If one leader serves all keys, as in paxos, the command prints that leader. Otherwise it asks the "
                + "replicas for the key's owner, as in wpaxos, or for the leader of the key's group, "
                + "as in paxos_groups.",
                "Exit status: 0 the owner is known, or the protocol has no leader, as in abd; 1 no leader is known, "
                + "or no replica answers.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.RunsOnReplicas(context, config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
            var (owner, ballot) = (status.Leader?.ToString(), status.Ballot?.ToString());
            if (owner is null && status.Answering > 0)
            {
                (owner, ballot) = await FindOwnerAsync(cluster, name, cancellation);
            }

            var isNobody = owner is null && status is { HasEqualReplicas: true, Answering: > 0 };
            if (isNobody)
            {
                context.Error.WriteLine($"no owner: in {status.Algorithm} any replica serves any key");
            }
            else if (owner is null)
            {
                var reason = !status.HasOwners ? "no leader is known"
                    : ClusterOrder.MovesObjects(
                        status.Algorithm)
                            ? "no owner is known: the key was never used, or waits for a group that has no leader"
                    : "no replica knows an owner; the first replica that receives a request for the key becomes its "
                        + "owner";
                context.Error.WriteLine(string.Create(CultureInfo.InvariantCulture,
                    $"{context.NameOf("owner")}: {reason}; "
                        + $"{status.Answering} of {status.Replicas.Length} replicas answer"));
            }

            if (parsed.GetValue(json))
            {
                JsonLine.Print(context.Out, writer =>
                {
                    writer.WriteString("key", name);
                    writer.WriteString("owner", owner);
                    writer.WriteString("ballot", ballot);
                });
            }
            else if (owner is not null)
            {
                context.Out.WriteLine(owner);
            }

            return owner is null && !isNobody ? ExitStatus.Failed : ExitStatus.Good;
        });
        return subcommand;
    }

    /// <summary>
    /// If each key has its own owner, finds the one with the highest ballot that any replica reports; null if none
    /// reports one.
    /// </summary>
    private static async Task<(string? Owner, string? Ballot)> FindOwnerAsync(
        IClusterAccess cluster, string key, CancellationToken cancellation)
    {
        var request = AdminCalls.Owner(key);
        var answers = await cluster.Admin.AskAllAsync(cluster.Settings.Replicas, request, cancellation);
        AdminClient.RequireSupport(answers);
        var best = answers.Select(static answer => answer.Value).Where(static known => known?.Owner is not null)
            .MaxBy(static known => Ballot.TryParse(known!.Ballot, out var ballot) ? ballot : Ballot.Zero);
        return (best?.Owner, best?.Ballot);
    }
}
