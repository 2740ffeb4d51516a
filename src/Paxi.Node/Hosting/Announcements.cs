using System.Globalization;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>Prints the startup and shutdown messages of a node.</summary>
internal sealed class Announcements(Deployment deployment, IReadOnlyList<ReplicaAddress> replicas, NodeConsole output)
{
    /// <summary>The default width of a terminal.</summary>
    private const int MaxGridWidth = 80;

    private readonly PaxiSettings _settings = deployment.Settings;

    private bool IsSingle => replicas.Count == 1;

    public void Starting(IJournalStore journalStore)
    {
        var zones = replicas.Select(replica => replica.Id.Zone).Distinct().Count();
        var subject = IsSingle
            ? $"replica {replicas[0].Id} of {deployment.Quorums.Members.Length} at {replicas[0].Remote}"
            : $"{replicas.Count} replicas in {zones} {(zones == 1 ? "zone" : "zones")}";
        var journal = _settings.Journal == JournalKind.Memory
            ? "journal in memory: NOTHING SURVIVES THIS PROCESS"
            : $"journal in {(IsSingle ? ReplicaHost.DirectoryOf(_settings, replicas[0].Id) : _settings.DataDirectory)}";
        var quorums = deployment.Protocol.Promises switch
        {
            { PlacementRules: true } when DescribePlacement(journalStore) is { } described => described,
            { Siblings: true } => "sloppy quorums; not linearizable",
            { MovesObjects: true } => $"a majority within a zone; above the zones {deployment.Quorums.Name}",
            _ when _settings.Algorithm is "epaxos" or "hpaxos" =>
                $"a fast quorum decides in one round; otherwise {deployment.Quorums.Name}",
            _ when _settings.Algorithm is "blockchain" => _settings.Section.GetString("protocol.blockchain.finality") == "depth"
                ? "proof of work; final by depth alone"
                : "proof of work; final by depth and the votes of a majority",
            _ => deployment.Quorums.Name,
        };
        if (_settings.Source == SampleConfiguration.Source)
        {
            output.Line($"no {PaxiSettings.DefaultFile} here: using {_settings.Source}; paxi init writes a file");
        }

        output.Line($"{_settings.Algorithm}, {subject} ({quorums})");
        output.Line(journal);
        if (deployment.Regions is { } regions)
        {
            output.Line("round trips are emulated between the zones:");
            foreach (var line in RoundTrips(regions))
            {
                output.Line(line);
            }
        }

        foreach (var warning in _settings.Warnings.Concat(FixedAkkaSettings.WarningsFor(_settings))
            .Concat(StartAdvice.ForSettings(_settings, replicas, _settings.Akka)))
        {
            output.Warning(warning);
        }
    }

    /// <summary>Warns about configured Akka settings that the running actor systems do not use.</summary>
    /// <param name="effective">The configurations of the running actor systems.</param>
    public void Replaced(IEnumerable<Config> effective)
    {
        foreach (var line in effective.SelectMany(one => ReplacedAkkaSettings.WarningsFor(_settings, one)).Distinct())
        {
            output.Warning(line);
        }
    }

    /// <param name="needsLeader">False for a leaderless protocol, and for a node that is joining the cluster.</param>
    /// <param name="hasVote">False for a node that still has to get one.</param>
    public void Ready(Readiness seen, bool needsLeader, bool hasVote, TimeSpan after)
    {
        var time = Seconds(after);
        if (seen.Running < replicas.Count)
        {
            output.Error(
                $"after {time} s only {seen.Running} of {replicas.Count} replicas are running; see the messages above, "
                + "or /status");
        }

        output.Highlight((seen.Leader, needsLeader) switch
        {
            _ when !hasVote => $"started after {time} s, without a vote",
            _ when seen.Waiting is { } what => $"after {time} s a replica is not ready yet: {what}",
            _ when seen.Running < replicas.Count => "not ready yet",
            not (null, true) when seen.Problem is { } problem =>
                $"after {time} s a replica is not ready yet: {problem.Message}",
            (_, false) when !deployment.Protocol.NeedsLeader =>
                $"{LogLine.Ready} after {time} s: every replica proposes",
            (null, false) => $"{LogLine.Ready} after {time} s",
            ({ } leader, _) => $"{LogLine.Ready} after {time} s: the leader is {leader} with ballot {seen.Ballot}"
                + (IsSingle ? "" : $", all {seen.Voters} agree"),
            _ =>
                $"after {time} s there is no agreed "
                + $"leader{(IsSingle ? ": are enough of the other replicas running?" : "")}; still trying",
        });
        PrintRestAddresses();
        PrintEtcdAddresses();
    }

    /// <summary>Reports readiness after a start that had to wait for a vote, a leader or the state.</summary>
    public void ReadyAtLast(TimeSpan after) => output.Highlight($"{LogLine.Ready} after {Seconds(after)} s");

    public void Joined(int members, TimeSpan after)
    {
        output.Line("");
        output.Line($"the cluster has {members} of {Math.Max(members, deployment.Quorums.Members.Length)} members after {Seconds(after)} s; Ctrl-C stops it");
    }

    public void Stopping() => output.Line("stopping");

    public void Stopped() => output.Line("stopped");

    private void PrintRestAddresses()
    {
        var serving = replicas.Where(static replica => replica.Rest is not null).ToList();
        if (serving.Count == 0)
        {
            output.Line("no REST address is configured; use paxi get, put, shell");
            output.Line("/health and /metrics need the setting paxi.http-address");
            return;
        }

        if (!IsSingle)
        {
            output.Line("");
            foreach (var line in Grid(serving))
            {
                output.Line(line);
            }
        }

        output.Line("");
        output.Line("try it from another terminal:");
        var curl = "curl" + (serving[0].Rest!.Scheme == Uri.UriSchemeHttps ? " --cacert AUTHORITY" : "")
            + (_settings.Access.IsOn ? $" -H \"Authorization: Bearer ${AccessRules.TokenVariable}\"" : "");
        output.Example($"  {curl} -X PUT --data hello {RestUrlOf(serving[0])}/42");
        output.Example($"  {curl} {RestUrlOf(serving[Math.Max(0, serving.Count - 2)])}/42");
    }

    private void PrintEtcdAddresses()
    {
        var urls = replicas.Select(static replica => replica.Etcd?.GetLeftPart(UriPartial.Authority))
            .OfType<string>().ToList();
        if (urls.Count == 0)
        {
            return;
        }

        var options = (urls[0].StartsWith(Uri.UriSchemeHttps, StringComparison.Ordinal) ? " --cacert AUTHORITY" : "")
            + (_settings.Access.IsOn ? $" --user \"NAME:${AccessRules.TokenVariable}\"" : "");
        output.Line("");
        output.Line($"clients of etcd are served at {string.Join(",", urls)}");
        output.Example($"  etcdctl --endpoints {urls[0]}{options} put 42 hello");
    }

    /// <summary>A row and a column for each zone.</summary>
    private static IEnumerable<string> RoundTrips(Regions regions)
    {
        var zones = Enumerable.Range(1, regions.Count).ToList();
        static string Row(string name, IEnumerable<string> cells) =>
            $"  {name,-18}{string.Concat(cells.Select(static cell => cell.PadLeft(8)))}";
        return zones
            .Select(from => Row($"zone {from}  {regions.Names[from - 1]}", zones.Select(to =>
                from == to ? "-" : FormattableString.Invariant($"{regions.RoundTrip(from, to).TotalMilliseconds} ms"))))
            .Prepend(Row("", zones.Select(static zone => $"zone {zone}")));
    }

    /// <summary>Prints a row per zone and a column per node, or a line per replica if that is too wide.</summary>
    private static IEnumerable<string> Grid(IReadOnlyList<ReplicaAddress> serving)
    {
        var nodes = serving.Select(static replica => replica.Id.Node).Distinct().Order().ToList();
        var zones = serving.GroupBy(static replica => replica.Id.Zone).OrderBy(static zone => zone.Key).ToList();
        var width = serving.Max(static replica => RestUrlOf(replica).Length);
        var margin = $"  zone {zones[^1].Key}  ".Length;
        if (margin + (nodes.Count * (width + 2)) - 2 > MaxGridWidth)
        {
            return serving.Select(static replica => $"  {replica.Id}  {RestUrlOf(replica)}");
        }

        var heading = new string(' ', margin) + string.Join("  ", nodes.Select(node => $"node {node}".PadRight(width)));
        return zones
            .Select(zone => $"  zone {zone.Key}  ".PadRight(margin) + string.Join("  ", nodes.Select(node =>
                (zone.FirstOrDefault(replica => replica.Id.Node == node) is { } replica ? RestUrlOf(replica) : "-")
                    .PadRight(width))))
            .Prepend(heading)
            .Select(static line => line.TrimEnd());
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);

    private static string RestUrlOf(ReplicaAddress replica) => replica.Rest!.GetLeftPart(UriPartial.Authority);

    /// <summary>Null if the quorums are those of the settings.</summary>
    private string? DescribePlacement(IJournalStore store)
    {
        var epoch = Epoch.StoredIn(store)
            ?? ReplicaStart.ConfiguredEpoch(deployment.Protocol, deployment.Quorums.Members, _settings.Section);
        if (epoch is not { HasPlacement: true, Placement: { } placement })
        {
            return null;
        }

        return placement is { Default.IsAutomatic: true, Rules: [] }
            ? placement.QuorumsOf(placement.Default, epoch.Voters).Name
            : "quorums by key prefix; see paxi placement";
    }
}
