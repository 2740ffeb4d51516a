using System.Text.Json.Nodes;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>The settings of three servers across edits and restarts. Nothing is connected.</summary>
[Trait("Category", "medium")]
public sealed class SettingsInheritanceTests : ConfigurationFiles
{
    private const string Agreed = "algorithm = wpaxos, sessions.max = 500, lease.duration = 300ms";
    private const string All = $"{Agreed}, admin = on, batch.pipeline = 3";

    private static readonly string[] s_agreedKeys = ["algorithm", "lease.duration", "sessions.max"];

    private readonly Dictionary<int, ClusterInfo> _saved = [];
    private RecordingConsole _output = new();

    [Fact]
    public void A_node_inherits_only_the_settings_that_must_be_equal_and_prints_the_others()
    {
        StartAll(All, "");

        Assert.Equal(s_agreedKeys, KeysOf(3));
        Assert.Collection(
            _output.Lines,
            static line => Assert.StartsWith("paxi.admin = on is not inherited.", line),
            static line => Assert.StartsWith("paxi.batch.pipeline = 3 is not inherited.", line));
    }

    [Fact]
    public void A_node_with_the_file_of_the_cluster_prints_nothing()
    {
        StartAll(All, All);
        Restart("123");

        Assert.Equal(KeysOf(1), KeysOf(3));
        Assert.Empty(_output.Lines);
    }

    [Fact]
    public void The_offer_keeps_the_settings_that_the_start_compares_with_the_file()
    {
        StartAll(All, All);
        var own = MachineSettings.Load(FileOf(2), SettingsOverrides.None);

        var offer = new SettingsInheritance(own, _saved[2], _output).Apply(_saved[2]);

        Assert.Equal(s_agreedKeys, offer.Settings.Keys);
        Assert.Empty(offer.InheritedKeys);
    }

    [Theory]
    [InlineData("123")]
    [InlineData("321")]
    public void A_setting_deleted_from_all_files_is_off_after_a_rolling_restart(string order)
    {
        StartAll(All, All);

        Edit(Agreed, Agreed);
        Restart(order);

        AssertKeysEverywhere(s_agreedKeys);
    }

    [Theory]
    [InlineData("epochs.changes = off", true)]
    [InlineData("epochs.changes = off", false)]
    [InlineData("steal.policy = null", true)]
    [InlineData("partition = \"1:,2:h\"", true)]
    public void A_value_that_only_the_saved_description_has_stays_in_use_until_the_file_has_the_printed_line(
        string setting, bool hasSources)
    {
        var key = setting.Split(' ')[0];
        StartAll($"algorithm = wpaxos, {setting}", "");
        SaveAsInheritingEverything(2, hasSources);
        var value = _saved[1].Settings[key];

        // Neither a peer without the setting nor the lack of peers changes it.
        foreach (var asked in (int[])[1, 3, 2])
        {
            Join(2, asked);
            Assert.Equal(value, _saved[2].Settings[key]);
            Assert.Contains($"paxi.{setting} is in use, but only deployment.json", Assert.Single(_output.Lines));
        }

        Join(3, 2);
        Assert.Equal(["algorithm"], KeysOf(3));

        Edit($"algorithm = wpaxos, {setting}", setting);
        Restart("2");
        Assert.Equal(value, _saved[2].Settings[key]);
        Assert.Empty(_output.Lines);

        Edit("algorithm = wpaxos", "");
        Restart("21");
        AssertKeysEverywhere(["algorithm"]);
    }

    [Fact]
    public void A_kept_value_does_not_hide_another_one_of_the_voter()
    {
        StartAll("batch.pipeline = 3", "");
        SaveAsInheritingEverything(2, hasSources: true);

        Edit("batch.pipeline = 5", "");
        Restart("12");

        Assert.Contains("paxi.batch.pipeline = 5 is not inherited.", _output.ToString());
    }

    [Theory]
    [InlineData("store.revision-floor = 20000", "20000")]
    [InlineData("store.revision-floor = 5", "9000")]
    [InlineData("", "9000")]
    public void A_node_inherits_the_highest_revision_floor(string later, string expected)
    {
        StartAll("algorithm = kpaxos, store.revision-floor = 9000", "");
        Assert.Equal("9000", _saved[3].Settings["store.revision-floor"]);

        Edit($"algorithm = kpaxos\n{later}", "");
        Restart("12");

        Assert.Equal(expected, _saved[2].Settings["store.revision-floor"]);
    }

    [Theory]
    [InlineData("2s", true)]
    [InlineData("100ms", false)]
    public void A_long_lease_is_inherited_with_the_election_timeout_that_it_needs(string lease, bool isNeeded)
    {
        StartAll($"algorithm = paxos, lease.duration = {lease}, election-timeout = 3s", "");
        Join(2, asked: 2);

        Assert.Equal(isNeeded, KeysOf(2).Contains("election-timeout"));
        Assert.DoesNotContain("only deployment.json", _output.ToString());
    }

    [Theory]
    [InlineData("read = any")]
    [InlineData("admin = on")]
    [InlineData("epochs.changes = on")]
    public void Such_a_value_is_dropped_if_it_is_less_safe_than_the_default(string setting)
    {
        StartAll(setting, "");
        SaveAsInheritingEverything(2, hasSources: true);

        Restart("2");

        Assert.Empty(KeysOf(2));
        Assert.Contains($"paxi.{setting} is in deployment.json, but not in this node's file", _output.ToString());
    }

    [Fact]
    public void A_setting_of_a_protocol_that_must_be_equal_follows_the_peer()
    {
        StartAll("algorithm = chain, protocol.chain.craq = on", "");
        Assert.Equal(["algorithm", "protocol.chain.craq"], KeysOf(2));

        Edit("algorithm = chain", "");
        Restart("123");

        AssertKeysEverywhere(["algorithm"]);
    }

    [Fact]
    public void A_node_without_a_file_keeps_the_settings_that_must_be_equal_when_the_first_seed_is_gone()
    {
        StartAll(Agreed, "");
        File.Delete(FileOf(2));
        File.Delete(FileOf(3));

        Join(2, 2);
        Join(3, 2);
        Join(2, 3);

        AssertKeysEverywhere(s_agreedKeys);
    }

    [Fact]
    public void A_restart_without_peers_drops_a_deleted_setting_unless_the_journal_depends_on_it()
    {
        StartAll(All, All);

        Edit("", "");
        Join(2, 2);

        Assert.Equal(["algorithm", "sessions.max"], KeysOf(2));
    }

    [Fact]
    public void A_setting_that_must_be_equal_stays_while_the_seed_has_it()
    {
        const string Lease = "lease.duration = 300ms";
        StartAll(Lease, Lease);

        Edit(Lease, "");
        Restart("2");
        Join(2, 2);
        File.Delete(FileOf(3));
        Join(3, 3);

        AssertKeysEverywhere(["lease.duration"]);
    }

    [Fact]
    public void Such_a_setting_goes_when_all_files_lose_it_and_all_nodes_restart()
    {
        StartAll("lease.duration = 300ms", "lease.duration = 300ms");

        Edit("", "");
        Join(2, 2);
        Restart("13");

        AssertKeysEverywhere([]);
    }

    private IEnumerable<string> KeysOf(int node) => _saved[node].Settings.Keys;

    private void AssertKeysEverywhere(string[] keys) =>
        Assert.All(_saved.Keys, node => Assert.Equal(keys, KeysOf(node)));

    private void StartAll(string seed, string members)
    {
        Edit(seed, members);
        Restart("123");
    }

    /// <summary>Gives a node the description that da70e9b6 saves after it has joined 1.1 with an empty file.</summary>
    private void SaveAsInheritingEverything(int node, bool hasSources)
    {
        var json = JsonNode.Parse((_saved[node] with { Settings = _saved[1].Settings }).ToJson())!.AsObject();
        json.Remove("sources");
        if (hasSources)
        {
            json["sources"] = JsonNode.Parse("""{"own":[],"deleted":[],"untraced":[]}""");
        }

        _saved[node] = ClusterInfo.Parse(json.ToJsonString())!;
    }

    private void Edit(string seed, string members)
    {
        for (var node = 1; node <= 3; node++)
        {
            File.WriteAllText(FileOf(node), $"paxi {{\n{Three}\n{(node == 1 ? seed : members)}\n}}");
        }
    }

    private void Restart(string order)
    {
        foreach (var node in order.Select(static digit => digit - '0'))
        {
            if (node == 1)
            {
                Run(node, PaxiSettings.Load(FileOf(node), SettingsOverrides.None), _saved.GetValueOrDefault(node));
            }
            else
            {
                Join(node, 1);
            }
        }
    }

    /// <param name="asked">The node that answers, or this node itself if none does.</param>
    private void Join(int node, int asked)
    {
        _output = new RecordingConsole();
        var own = MachineSettings.Load(File.Exists(FileOf(node)) ? FileOf(node) : null, SettingsOverrides.None);
        var inherited = new SettingsInheritance(own, _saved.GetValueOrDefault(node), _output).Apply(_saved[asked]);
        Run(node, SharedSettings.Create("there", inherited.Replicas, inherited.Settings, own), inherited);
    }

    private void Run(int node, PaxiSettings settings, ClusterInfo? received)
    {
        var protocol = Deployment.Of(settings).Protocol;
        var book = new AddressBook(settings, protocol, new ReplicaId(1, (ushort)node), received, settings.Ids[0]);
        book.SetEpoch(new Epoch(1, settings.Ids));
        _saved[node] = ClusterInfo.Parse(book.Current.ToJson())!;
    }

    private string FileOf(int node) => Path.Combine(Directory, $"{node}.hocon");
}
