using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Hosting;
using Paxi.Remoting.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>The settings of three servers across edits and restarts. Nothing is connected.</summary>
[Trait("Category", "medium")]
public sealed class SettingsInheritanceTests : ConfigurationFiles
{
    private const string Kept = "algorithm = wpaxos, batch.pace = 3ms";
    private const string All = $"{Kept}, admin = on, batch.pipeline = 3, steal.policy = null";

    private static readonly string[] s_keptKeys = ["algorithm", "batch.pace"];

    private readonly Dictionary<int, AddressBook> _books = [];
    private readonly HashSet<int> _earlierRelease = [];
    private bool _isFounderReplaced;
    private bool _seesEdits = true;
    private bool _takesOnlyAgreed;

    public static TheoryData<string, bool> Orders()
    {
        var data = new TheoryData<string, bool>();
        foreach (var order in (string[])["123", "132", "213", "231", "312", "321"])
        {
            data.Add(order, false);
            data.Add(order, true);
        }

        return data;
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public void A_setting_deleted_from_all_files_is_off_after_a_rolling_restart(string order, bool replacesFounder)
    {
        // A container gets its new file only when it restarts.
        _seesEdits = false;
        StartAll(All, All, replacesFounder);

        Edit(Kept, Kept);
        Restart(order);

        AssertKeysEverywhere(s_keptKeys);
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public void So_is_one_that_only_the_first_seed_had(string order, bool replacesFounder)
    {
        StartAll(All, "", replacesFounder);
        Assert.Equal("on", _books[3].Current.Settings["admin"]);

        Edit(Kept, "");
        Restart(order);

        AssertKeysEverywhere(s_keptKeys);
    }

    /// <summary>Only the founder starts from its file alone, and so shows that no file has the rest.</summary>
    [Theory]
    [MemberData(nameof(Orders))]
    public void An_upgrade_drops_admin_and_the_founder_drops_the_rest(string order, bool replacesFounder)
    {
        StartAll(All, All, replacesFounder);
        _earlierRelease.UnionWith(_books.Keys);

        Edit(Kept, Kept);
        Restart(order);
        Assert.All(_books.Values, static book => Assert.False(book.Current.Settings.ContainsKey("admin")));
        Restart(order);

        AssertKeysEverywhere(replacesFounder ? [.. s_keptKeys, "batch.pipeline", "steal.policy"] : s_keptKeys);
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public void An_upgrade_with_unchanged_files_keeps_inherited_settings(string order, bool membersNameProtocol)
    {
        StartAll(membersNameProtocol ? Kept : All, membersNameProtocol ? "algorithm = wpaxos" : "");
        string[] keys = [.. _books[1].Current.Settings.Keys];
        _earlierRelease.UnionWith(_books.Keys);

        foreach (var node in order + order)
        {
            Restart($"{node}");
            AssertKeysEverywhere(keys);
        }
    }

    [Fact]
    public void An_upgrade_keeps_a_setting_while_the_only_node_whose_file_has_it_is_down()
    {
        StartAll(Kept, "algorithm = wpaxos");
        _earlierRelease.UnionWith(_books.Keys);

        Join(2, Answer(3));
        Join(3, Answer(2));
        Join(2, Answer(3));

        AssertKeysEverywhere(s_keptKeys);
    }

    /// <summary>Release 0.8.0 has let a node with a complete file inherit every setting.</summary>
    [Theory]
    [InlineData("etcd-max-txn-ops = 256", true)]
    [InlineData("epochs.remove-unreachable = on", true)]
    [InlineData("read = quorum", true)]
    [InlineData("read = any", false)]
    [InlineData("admin = on", false)]
    [InlineData("epochs.changes = on", false)]
    public void A_node_with_a_complete_file_keeps_a_harmless_setting_that_it_has_run_with(string setting, bool isKept)
    {
        StartAll($"algorithm = wpaxos, {setting}", "algorithm = wpaxos");
        _takesOnlyAgreed = true;

        Edit($"{Kept}, {setting}", "algorithm = wpaxos");
        Restart("12");
        Join(3, Saved(3)!);

        string[] keys = isKept ? ["algorithm", setting.Split(' ')[0]] : ["algorithm"];
        Assert.All([2, 3], node => Assert.Equal(keys, _books[node].Current.Settings.Keys));

        Edit("algorithm = wpaxos", "algorithm = wpaxos");
        Restart("123");

        AssertKeysEverywhere(["algorithm"]);
    }

    [Fact]
    public void A_node_without_a_file_keeps_its_settings_when_the_first_seed_is_gone()
    {
        StartAll(All, "");
        File.Delete(FileOf(2));
        File.Delete(FileOf(3));

        Join(2, Saved(2)!);
        Join(3, Answer(2));
        Join(2, Answer(3));

        AssertKeysEverywhere([.. _books[1].Current.Settings.Keys]);
    }

    [Fact]
    public void A_restart_without_peers_drops_a_deleted_setting_unless_the_journal_depends_on_it()
    {
        StartAll($"{All}, sessions.max = 500", $"{All}, sessions.max = 500");

        Edit("", "");
        Join(2, Saved(2)!);

        Assert.Equal(["algorithm", "sessions.max"], _books[2].Current.Settings.Keys);
    }

    [Fact]
    public void A_member_keeps_what_it_needs_to_work_with_the_running_voters()
    {
        StartAll("admin = on, election-timeout = 2s, lease.duration = 1s", "");

        Edit("", "");
        Restart("2");

        Assert.Equal(["election-timeout", "lease.duration"], _books[2].Current.Settings.Keys);
    }

    [Fact]
    public void A_setting_that_must_be_equal_stays_while_the_seed_has_it()
    {
        const string Lease = "lease.duration = 300ms";
        StartAll(Lease, Lease);

        Edit(Lease, "");
        Restart("2");
        Join(2, Saved(2)!);
        File.Delete(FileOf(3));
        Join(3, Saved(3)!);

        AssertKeysEverywhere(["lease.duration"]);
    }

    [Fact]
    public void Such_a_setting_goes_when_all_files_lose_it_and_all_nodes_restart()
    {
        StartAll("lease.duration = 300ms", "lease.duration = 300ms");

        Edit("", "");
        Join(2, Saved(2)!);
        Restart("13");

        AssertKeysEverywhere([]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("paxi { algorithm = wp")]
    [InlineData(null)]
    public void A_file_in_the_middle_of_an_edit_deletes_nothing(string? text)
    {
        StartAll(All, "");
        File.Delete(FileOf(1));
        if (text is not null)
        {
            File.WriteAllText(FileOf(1), text);
        }

        Assert.Empty(Answer(1).Sources!.Deleted);
    }

    private void AssertKeysEverywhere(string[] keys) =>
        Assert.All(_books.Values, book => Assert.Equal(keys, book.Current.Settings.Keys));

    private void StartAll(string seed, string members, bool replacesFounder = false)
    {
        Edit(seed, members);
        Restart("123");
        if (replacesFounder)
        {
            _isFounderReplaced = true;
            _books.Remove(1);
            Restart("1");
        }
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
            if (node == 1 && !_isFounderReplaced)
            {
                Run(node, Deployment.Of(PaxiSettings.Load(FileOf(node), SettingsOverrides.None)), Saved(node));
            }
            else
            {
                Join(node, Answer(node == 1 ? 2 : 1));
            }
        }
    }

    private void Join(int node, ClusterInfo offer)
    {
        var own = MachineSettings.Load(File.Exists(FileOf(node)) ? FileOf(node) : null, SettingsOverrides.None);
        var inherited = new SettingsInheritance(own, Saved(node), new RecordingConsole())
        {
            TakesOnlyAgreed = _takesOnlyAgreed,
        }.Apply(offer);
        Run(node, Deployment.Of(SharedSettings.Create("there", offer.Replicas, inherited.Settings, own)), inherited);
    }

    private void Run(int node, Deployment deployment, ClusterInfo? received)
    {
        var (settings, protocol) = (deployment.Settings, deployment.Protocol);
        _books[node] = new AddressBook(settings, protocol, new ReplicaId(1, (ushort)node), received, settings.Ids[0])
        {
            FindDeletedKeys = () => _seesEdits ? new DeletedSettings(settings, protocol.Settings.Name).Find() : [],
        };
        _books[node].SetEpoch(new Epoch(1, settings.Ids));
        _earlierRelease.Remove(node);
    }

    private ClusterInfo Answer(int node) => AsJson(node, _books[node].Describe());

    private ClusterInfo? Saved(int node) => _books.TryGetValue(node, out var book) ? AsJson(node, book.Current) : null;

    private ClusterInfo AsJson(int node, ClusterInfo info) =>
        ClusterInfo.Parse((_earlierRelease.Contains(node) ? info with { Sources = null } : info).ToJson())!;

    private string FileOf(int node) => Path.Combine(Directory, $"{node}.hocon");
}
