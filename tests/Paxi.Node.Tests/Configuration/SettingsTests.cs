using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

public sealed class SettingsTests : ConfigurationFiles
{
    [Fact]
    public void The_replicas_keep_the_order_of_the_file_and_the_first_is_the_seed()
    {
        var settings = Load("""
            paxi {
              address {
                "3.1" = "akka.tcp://paxi@c:1"
                "1.2" = "akka.tcp://paxi@b:1"
                "1.1" = "akka.tcp://paxi@a:1"
              }
              http-address { "1.2" = "http://b:80" }
            }
            """);

        Assert.Equal([new ReplicaId(3, 1), new ReplicaId(1, 2), new ReplicaId(1, 1)], settings.Ids.ToArray());
        Assert.Equal("akka.tcp://paxi@c:1", settings.Seeds[0].ToString());
        Assert.Equal(3, settings.Seeds.Length);
        Assert.Equal(new Uri("http://b:80"), settings.Find(new ReplicaId(1, 2)).Rest);
        Assert.Null(settings.Find(new ReplicaId(1, 1)).Rest);
    }

    [Fact]
    public void Yes_and_no_are_booleans_unless_the_setting_is_text()
    {
        var settings = Load($$"""
            paxi { {{Three}}
              admin = yes, steal.adaptive = no, data = yes
            }
            akka.remote.dot-netty.tcp.tcp-keepalive = no
            """);

        Assert.True(settings.Admin);
        Assert.False(settings.Section.GetBoolean("steal.adaptive", true));
        Assert.False(settings.Akka.GetBoolean("akka.remote.dot-netty.tcp.tcp-keepalive", true));
        Assert.Equal("yes", Path.GetFileName(settings.DataDirectory));
    }

    [Fact]
    public void The_defaults_are_those_of_the_reference()
    {
        var settings = LoadPaxi("");

        Assert.Equal("paxos", settings.Algorithm);
        Assert.Equal(JournalKind.Disk, settings.Journal);
        Assert.Equal(ReadMode.Log, settings.ReadMode);
        Assert.False(settings.Admin);
        Assert.Equal(Path.GetFullPath("data"), settings.DataDirectory);
        Assert.Equal(TimeSpan.FromMilliseconds(100), settings.Section.GetTimeSpan("heartbeat-interval"));
    }

    [Fact]
    public void The_command_line_goes_before_the_file()
    {
        var settings = Load($"paxi {{ {Three}\n journal = disk, data = there, algorithm = x }}",
            new SettingsOverrides { Algorithm = "y", Journal = "memory", Data = "/tmp/else \"where\"" });

        Assert.Equal("y", settings.Algorithm);
        Assert.Equal("y", settings.Section.GetString("algorithm"));
        Assert.Equal(JournalKind.Memory, settings.Journal);
        Assert.Equal(Path.GetFullPath("/tmp/else \"where\""), settings.DataDirectory);
    }

    [Fact]
    public void Clients_of_etcd_are_served_where_the_file_or_the_command_line_says()
    {
        var text = $"paxi {{ {Three}\n etcd-address.\"1.2\" = \"http://b:2379\" }}";

        Assert.Equal([null, new Uri("http://b:2379"), null], Load(text).Replicas.Select(static replica => replica.Etcd));
        Assert.Equal([null, null], Load(text, new SettingsOverrides { Zones = 1, Nodes = 2 }).Replicas.Select(static replica => replica.Etcd));
        Assert.Equal([79, 80, 81], Load(text, new SettingsOverrides { EtcdPort = 79 }).Replicas.Select(static replica => replica.Etcd!.Port));
        Assert.Contains(
            "h:1 is already used by paxi.http-address", RefusedPaxi("http-address.\"1.1\" = \"http://h:1\"\n etcd-address.\"1.1\" = \"http://h:1\""));
    }

    [Fact]
    public void Zones_and_nodes_replace_the_addresses_of_the_file()
    {
        var settings = Load($"paxi {{ {Three}\n http-address {{ \"1.3\" = \"http://127.0.0.1:99\" }}, admin = on }}", new SettingsOverrides { Zones = 2, Nodes = 2 });

        Assert.Equal([new(1, 1), new(1, 2), new(2, 1), new(2, 2)], settings.Ids.ToArray());
        Assert.Equal("akka.tcp://paxi@127.0.0.1:4122", settings.Replicas[3].Remote.ToString());
        Assert.Equal(new Uri("http://127.0.0.1:8083"), settings.Replicas[3].Rest);
        Assert.True(settings.Admin);
        Assert.False(settings.Section.HasPath("address.\"1.3\""));
        Assert.False(settings.Section.HasPath("http-address.\"1.3\""));
    }

    [Theory]
    [InlineData("address.\"1.2\" = null", "1.1 rest, 1.3")]
    [InlineData("address { \"1.1\" = null, \"1.2\" = \"null\" }\n http-address.\"1.1\" = null", "1.3")]
    [InlineData("http-address.\"1.1\" = null", "1.1, 1.2, 1.3")]
    [InlineData("http-address = null", "1.1, 1.2, 1.3")]
    [InlineData("address = null\n http-address = null\n address.\"4.1\" = \"akka.tcp://paxi@d:1\"", "4.1")]
    public void Null_drops_what_an_included_file_lists(string line, string replicas)
    {
        Write("common.hocon", $"paxi {{\n{Three}\n http-address.\"1.1\" = \"http://127.0.0.1:4311\" }}");
        var settings = Load($"include \"common.hocon\"\npaxi {{\n {line}\n}}");

        Assert.Equal(replicas, string.Join(", ", settings.Replicas.Select(static replica => replica.Id + (replica.Rest is null ? "" : " rest"))));
    }

    /// <summary>The section of a protocol is that protocol's affair, but there must be one of its name.</summary>
    [Theory]
    [InlineData("protocol.paxos {}", null)]
    [InlineData("protocol.pascos.a = 1", "paxi.protocol.pascos: there is no such protocol; did you mean paxos? ")]
    [InlineData("protocol.paxos.speed = 1", "paxi.protocol.paxos.speed is not a known setting; paxos has no settings of its own ")]
    public void Settings_of_a_protocol_stand_below_its_name(string line, string? message)
    {
        var settings = Load($"paxi {{ {Three}\n {line}\n}}");
        if (message is null)
        {
            Assert.Equal("paxos", Deployment.Of(settings).Protocol.Name);
            return;
        }

        Assert.StartsWith(message, Assert.Throws<ConfigurationException>(() => Deployment.Of(settings)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Null_leaves_Akka_its_defaults()
    {
        var settings = Load($"paxi {{ {Three}\n dispatcher.type = null, client.dispatcher.throughput = null }}\nakka {{ remote.dot-netty.tcp {{ hostname = null, port = 5 }}, actor = null }}");

        Assert.Equal("Dispatcher", settings.Section.GetString("client.dispatcher.type"));
        Assert.Equal(100, settings.Section.GetInt("client.dispatcher.throughput"));
        Assert.StartsWith("Paxi.", settings.Section.GetString("dispatcher.type"), StringComparison.Ordinal);
        Assert.False(settings.Akka.HasPath("akka.actor"));
        Assert.False(settings.Akka.HasPath("akka.remote.dot-netty.tcp.hostname"));
        Assert.Equal(5, settings.Akka.GetInt("akka.remote.dot-netty.tcp.port"));
    }

    [Theory]
    [InlineData("address { \"1.1\" = null, \"1.2\" = null, \"1.3\" = null }", "paxi.address is empty: it must list every replica, such as ")]
    [InlineData("address = null", "paxi.address is empty: it must list every replica, such as ")]
    [InlineData("address.\"1.1\" = null\n http-address.\"1.1\" = \"http://a\"", "paxi.http-address.\"1.1\" = http://a: no such replica in paxi.address; it must be one of: 1.2, 1.3 ")]
    [InlineData("batch = null", "paxi.batch is a section: write batch { … } ")]
    public void A_configuration_is_validated_after_null_removes_settings(string line, string message) =>
        Assert.StartsWith(message, RefusedPaxi(line), StringComparison.Ordinal);

    [Theory]
    [InlineData(0, 3)]
    [InlineData(10, 1)]
    [InlineData(9, 9)]
    [InlineData(3, null)]
    public void Zones_and_nodes_out_of_range_are_refused(int? zones, int? nodes)
    {
        var message = Refused($"paxi {{ {Three} }}", new SettingsOverrides { Zones = zones, Nodes = nodes });

        Assert.StartsWith("--zones", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("journal", "tape", "--journal tape: it must be disk or memory")]
    [InlineData("data", "", "--data needs the name of a directory")]
    public void A_wrong_option_is_named(string option, string value, string message)
    {
        var overrides = option == "journal" ? new SettingsOverrides { Journal = value } : new SettingsOverrides { Data = value };

        Assert.Equal(message, Refused($"paxi {{ {Three} }}", overrides));
    }

    [Theory]
    [InlineData("heartbeat-intervall = 1s", "paxi.heartbeat-intervall is not a known setting; did you mean heartbeat-interval? (test.hocon:7)")]
    [InlineData("ephemeral_leader = on", "paxi.ephemeral_leader is not a known setting; did you mean ephemeral-leader? (test.hocon:7)")]
    [InlineData("batch { piepline = 1 }", "paxi.batch.piepline is not a known setting; did you mean pipeline? (test.hocon:7)")]
    [InlineData("zzzzzz = 1", "paxi.zzzzzz is not a known setting; the known settings are algorithm, ")]
    [InlineData("quorum { q3x4y5 = 1 }", "paxi.quorum.q3x4y5 is not a known setting; the known settings are q1, q2 (test.hocon:7)")]
    [InlineData("admin = maybe", "paxi.admin = maybe: it must be on or off (test.hocon:7)")]
    [InlineData("journal = tape", "paxi.journal = tape: it must be disk or memory (test.hocon:7)")]
    [InlineData("epochs.changes = yes", "paxi.epochs.changes = yes: it must be auto, off, local or on (test.hocon:7)")]
    [InlineData("data = null", "paxi.data = null: it must be a string (test.hocon:7)")]
    [InlineData("batch.pipeline = null", "paxi.batch.pipeline = null: it must be a whole number of at least 1 (test.hocon:7)")]
    [InlineData("grid.fn = few", "paxi.grid.fn = few: it must be a whole number from -1 to 63 (test.hocon:7)")]
    [InlineData("steal.threshold = much", "paxi.steal.threshold = much: it must be a number from 0 to 1000000, such as 3 or 0.6 (test.hocon:7)")]
    [InlineData("lease.duration = 0.5ms", "paxi.lease.duration = 0.5ms: it must be 0, or a duration from 1ms to 1h, such as 250ms or 2s (test.hocon:7)")]
    [InlineData("read = fast", "paxi.read = fast: it must be log, leader, quorum or any (test.hocon:7)")]
    [InlineData("heartbeat-interval = soon", "paxi.heartbeat-interval = soon: it must be a duration from 1ms to 1h, such as 250ms or 2s (test.hocon:7)")]
    [InlineData("heartbeat-interval = 0ms", "paxi.heartbeat-interval = 0ms: it must be a duration from 1ms to 1h, such as 250ms or 2s (test.hocon:7)")]
    [InlineData("batch.max-bytes = much", "paxi.batch.max-bytes = much: it must be a size from 1 byte to 1g, such as 65536, 256k or 1m (test.hocon:7)")]
    [InlineData("batch.pipeline = -1", "paxi.batch.pipeline = -1: it must be a whole number of at least 1 (test.hocon:7)")]
    [InlineData("batch.pipeline = 3000000000", "paxi.batch.pipeline = 3000000000: it must be a whole number of at least 1 (test.hocon:7)")]
    [InlineData("quorum.q1 = 65", "paxi.quorum.q1 = 65: it must be a whole number from 0 to 64 (test.hocon:7)")]
    [InlineData("steal.homes { \"eu/\" = west }", "paxi.steal.homes: \"eu/\" needs one zone number")]
    [InlineData("steal.homes { \"eu/\" = [1, 2] }", "paxi.steal.homes: \"eu/\" needs one zone number")]
    [InlineData("steal.homes { a.b = 1 }", "paxi.steal.homes: \"a\" needs one zone number; quote each prefix")]
    [InlineData("steal.homes { \"a\\n\" = 1 }", "paxi.steal.homes: a prefix must be printable text")]
    [InlineData("steal.homes = [{ prefix = a, zone = 1 }]", "paxi.steal.homes: it must be none, or a section")]
    [InlineData("steal.homes = 2", "paxi.steal.homes: it must be none, or a section")]
    [InlineData("batch = 5", "paxi.batch is a section: write batch { … } (test.hocon:7)")]
    [InlineData("algorithm { a = 1 }", "paxi.algorithm is a section or list: it must be a string (test.hocon:7)")]
    [InlineData("admin = [on]", "paxi.admin is a section or list: it must be on or off (test.hocon:7)")]
    public void A_wrong_key_or_value_is_named_with_what_it_may_be(string line, string message)
    {
        Assert.StartsWith(message, RefusedPaxi(line), StringComparison.Ordinal);
    }

    [Fact]
    public void A_joining_node_inherits_any_home_zones()
    {
        var random = new Random(1);
        for (var count = 0; count < 30; count++)
        {
            var homes = Enumerable.Range(0, count).Select(_ => random.GetString("a/.,=% #é\"{", random.Next(5)))
                .Distinct().ToDictionary(static prefix => prefix, _ => (ushort)random.Next(9));
            var entries = homes.Select(static home => $"{HoconValues.Quote(home.Key)} = {home.Value}");
            var seed = LoadPaxi($"steal.homes {{ {string.Join(", ", entries)} }}");
            var shared = SharedSettings.Of(seed, "wpaxos");
            var joiner = SharedSettings.Create("seed", seed.Replicas, shared);

            Assert.Equal(homes, HomeZones.Read(joiner.Section).Zones.ToDictionary());
            Assert.Equal(count > 0, shared.ContainsKey("steal.homes"));
        }
    }

    [Theory]
    [InlineData("2.5E+00")]
    [InlineData("25e-1")]
    public void A_fraction_may_have_an_exponent(string number) =>
        Assert.Equal(
            2.5, OptionReader.Number(LoadPaxi($"steal.threshold = {number}").Section, "steal.threshold", 0, 10));

    [Theory]
    [InlineData("0")]
    [InlineData("0ms")]
    [InlineData("0s")]
    public void Leases_can_be_switched_off(string none) =>
        Assert.False(PaxosOptions.Create(LoadPaxi($"lease.duration = {none}").Section).HasLeases);

    [Theory]
    [InlineData("null")]
    [InlineData("\"null\"")]
    public void The_policy_that_never_steals_can_be_written(string none) =>
        Assert.Equal("null", WPaxosOptions.Create(LoadPaxi($"steal.policy = {none}").Section).Policy);

    [Fact]
    public void Settings_that_can_be_disabled_accept_zero()
    {
        var options = PaxosOptions.Create(LoadPaxi("batch.pace = 0, snapshot { retain-slots = 0, retain-bytes = 0 }, lease.max-drift = 0, grid.fn = -1").Section);

        Assert.Equal((TimeSpan.Zero, 0, 0L, 0), (options.Pace, options.RetainSlots, options.RetainBytes, options.MaxDrift));
    }

    [Theory]
    [InlineData("paxy { }", "paxy is not a known setting; did you mean paxi? (test.hocon:1)")]
    [InlineData("paxi = 1", "paxi is a section: write paxi { … } (test.hocon:1)")]
    [InlineData("akka { loglevel = LOUD }", "akka.loglevel = LOUD: it must be DEBUG, INFO, WARNING, ERROR or OFF (test.hocon:1)")]
    [InlineData("akka.stdout-loglevel = 3", "akka.stdout-loglevel = 3: it must be DEBUG, INFO, WARNING, ERROR or OFF (test.hocon:1)")]
    [InlineData("paxi { }", "paxi.address is empty: it must list every replica, such as \"1.1\" = \"akka.tcp://paxi@HOST:PORT\" (test.hocon)")]
    [InlineData("", "paxi.address is empty: it must list every replica, such as \"1.1\" = \"akka.tcp://paxi@HOST:PORT\" (test.hocon)")]
    public void The_sections_of_a_file_are_known(string text, string message)
    {
        Assert.Equal(message, Refused(text));
    }

    [Theory]
    [InlineData("\"1.1\" = \"akka.tcp://paksi@h:1\"", "paxi.address.\"1.1\" = akka.tcp://paksi@h:1: the actor system must be named paxi, not paksi: akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"127.0.0.1:4111\"", "paxi.address.\"1.1\" = 127.0.0.1:4111: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@h\"", "paxi.address.\"1.1\" = akka.tcp://paxi@h: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@h:0\"", "paxi.address.\"1.1\" = akka.tcp://paxi@h:0: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@h:99999\"", "paxi.address.\"1.1\" = akka.tcp://paxi@h:99999: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka://paxi@h:1\"", "paxi.address.\"1.1\" = akka://paxi@h:1: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@h:1/user\"", "paxi.address.\"1.1\" = akka.tcp://paxi@h:1/user: it must be akka.tcp://paxi@HOST:PORT (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@0.0.0.0:1\"", "paxi.address.\"1.1\" = akka.tcp://paxi@0.0.0.0:1: other nodes cannot connect to this address; use one that they can reach, and set akka.remote.dot-netty.tcp.hostname to listen on all interfaces (test.hocon:3)")]
    [InlineData("1.1 = \"akka.tcp://paxi@h:1\"", "paxi.address.1: write the replica ID in quotes, such as \"1.1\" (test.hocon:3)")]
    [InlineData("\"one\" = \"akka.tcp://paxi@h:1\"", "paxi.address.one: a replica ID is ZONE.NODE in quotes, such as \"1.1\" (test.hocon:3)")]
    [InlineData("\"01.1\" = \"akka.tcp://paxi@h:1\"", "paxi.address.01.1: a replica ID is ZONE.NODE in quotes, such as \"1.1\" (test.hocon:3)")]
    [InlineData("\"1.1\" = [1]", "paxi.address.\"1.1\" is a section or list; it must be an address in quotes (test.hocon:3)")]
    [InlineData("\"1.1\" = \"akka.tcp://paxi@h:1\"\n\"1.2\" = \"akka.tcp://paxi@H:1\"", "paxi.address.\"1.2\" = akka.tcp://paxi@H:1: h:1 is already used by paxi.address.\"1.1\" (test.hocon:2)")]
    public void A_wrong_address_is_named(string line, string message)
    {
        Assert.Equal(message, Refused($"paxi {{\n address {{\n{line}\n}}\n}}"));
    }

    [Theory]
    [InlineData("\"1.4\" = \"http://h:1\"", "paxi.http-address.\"1.4\" = http://h:1: no such replica in paxi.address; it must be one of: 1.1, 1.2, 1.3 (test.hocon:7)")]
    [InlineData("\"1.1\" = \"ftp://h:1\"", "paxi.http-address.\"1.1\" = ftp://h:1: it must be http://HOST:PORT (test.hocon:7)")]
    [InlineData("\"1.1\" = \"http://h:1/x\"", "paxi.http-address.\"1.1\" = http://h:1/x: it must be http://HOST:PORT (test.hocon:7)")]
    [InlineData("\"1.1\" = \"http://127.0.0.1:4212\"", "paxi.http-address.\"1.1\" = http://127.0.0.1:4212: 127.0.0.1:4212 is already used by paxi.address.\"1.2\" (test.hocon:2)")]
    [InlineData("\"1.1\" = \"http://h:1\"\n\"1.2\" = \"http://h:1\"", "paxi.http-address.\"1.2\" = http://h:1: h:1 is already used by paxi.http-address.\"1.1\" (test.hocon:2)")]
    public void A_wrong_REST_address_is_named(string lines, string message)
    {
        Assert.Equal(message, RefusedPaxi($"http-address {{ {lines} }}"));
    }

    [Fact]
    public void Hosts_may_be_names_and_IPv6_literals()
    {
        var settings = Load("""
            paxi {
              address {
                "1.1" = "akka.tcp://paxi@[::1]:4111"
                "1.2" = "akka.tcp://paxi@replica-2.example:4111"
              }
              http-address { "1.1" = "http://[::1]:8080", "1.2" = "http://replica-2.example:8080" }
            }
            """);

        Assert.Equal("akka.tcp://paxi@[::1]:4111", settings.Replicas[0].Remote.ToString());
        Assert.Equal("replica-2.example", settings.Replicas[1].Remote.Host);
        Assert.Equal(8080, settings.Replicas[0].Rest!.Port);
    }

    [Fact]
    public void An_unknown_id_is_answered_with_those_there_are()
    {
        var fault = Assert.Throws<ConfigurationException>(() => LoadPaxi("").Find(new ReplicaId(9, 9)));

        Assert.Contains("--id 9.9: no such replica", fault.Message, StringComparison.Ordinal);
        Assert.EndsWith("it must be one of: 1.1, 1.2, 1.3", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void What_the_file_tells_Akka_goes_before_what_we_tell_it()
    {
        var settings = Load($"paxi {{ {Three} }}\nakka.remote.retry-gate-closed-for = 777ms");

        Assert.Equal(TimeSpan.FromMilliseconds(777), SystemConfiguration.Node(settings).GetTimeSpan("akka.remote.retry-gate-closed-for"));
        Assert.Equal(TimeSpan.FromMilliseconds(777), SystemConfiguration.Client(settings).GetTimeSpan("akka.remote.retry-gate-closed-for"));
        Assert.Equal(4 << 20, SystemConfiguration.Node(settings).GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size"));
    }

    [Fact]
    public void A_client_turns_to_its_own_zone_first() => Assert.Equal(
        "2.2 2.1 2.3 1.1 1.2 1.3 3.1 3.2 3.3",
        string.Join(' ', PaxiSettings.Load(null, new SettingsOverrides { Zones = 3, Nodes = 3 }).IdsFrom(new ReplicaId(2, 2))));

    [Fact]
    public void Every_file_in_the_repository_is_a_good_configuration()
    {
        SetVariable("HOST_A", "a");
        SetVariable("HOST_B", "b");
        SetVariable("HOST_C", "c");
        SetVariable("APP_TOKEN", "of-app");
        SetVariable("ZONE", "1");
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Paxi.Akka.sln")))
        {
            root = root.Parent!;
        }

        // secure.hocon needs token files, which HttpsTests has.
        var files = System.IO.Directory.GetFiles(Path.Combine(root.FullName, "hocon"), "*.hocon")
            .Where(file => Path.GetFileName(file) is not ("common.hocon" or "secure.hocon")).Append(Path.Combine(root.FullName, "cluster.hocon"));
        using var authority = new Paxi.Actors.Tests.Security.TestAuthority();
        var issued = authority.Issue("replica");
        var tls = new SettingsOverrides
        {
            Authority = issued.Authority,
            Certificate = issued.Certificate,
            Key = issued.Key,
        };

        Assert.All(files, file => Assert.NotEmpty(PaxiSettings.Load(
            file, Path.GetFileName(file) is "seed.hocon" or "member.hocon" ? tls : SettingsOverrides.None).Replicas));
    }
}
