using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// A configuration file that was written for the previous release is read, and its defaults mean the same.
/// </summary>
[Trait("Category", "quick")]
public sealed class SettingsTests
{
    private const string Token = "0123456789abcdef0123456789abcdef";

    /// <summary>The defaults that were changed on purpose. Each has an upgrade step in the changelog.</summary>
    private static readonly string[] ChangedDefaults =
        ["paxi.epochs.changes = local is now paxi.epochs.changes = auto"];

    /// <summary>What the defaults do not show. Extend this list before a release is recorded.</summary>
    private static readonly string[] Choices =
    [
        .. OneOf("journal", "disk", "memory"),
        .. OneOf("read", "log", "leader", "quorum", "any"),
        .. OneOf("store.revisions", "on-use", "on", "off"),
        .. OneOf("epochs.changes", "auto", "off", "local", "on"),
        .. OneOf("steal.policy", "null", "immediate", "consecutive", "majority", "share", "ema"),
        .. OneOf("admin", "on", "off", "true", "false", "yes", "no"),
        .. OneOf("initial-voters", "seed-nodes", "[\"1.1\"]", "[\"1.1\", \"2.1\", \"3.1\"]"),
        .. OneOf("original-is-gone", "on", "off"),
        .. OneOf("store.quota", "auto", "512m", "20g", "1.5 GB"),
        .. OneOf("client.cluster-id", "first-seen", "any", "0be41c77d09a3f52"),
        .. OneOf("leader.preferred-zones", "none", "1", "\"2, 1\"", "[2, 1]"),
        "algorithm = wpaxos, placement = [{ prefix = \"ca/\", zones = [1], fz = 0 }]",
        "algorithm = wpaxos, grid.fz = auto",
        "algorithm = wpaxos, steal.homes { \"ca/\" = 1 }",
        "id = \"1.1\"",
        "join-with = [\"2.1\", \"3.1\"]",
        "access.users.app { certificate = app, may = [compact], keys = [{ prefix = \"shop/\", may = [read, write] }] }",
        "http-address.\"1.1\" = \"http://127.0.0.1:8080\"",
        "etcd-address.\"1.1\" = \"http://127.0.0.1:2379\"",
        $"access.users.app {{ token = \"{Token}\", may = [read, write, members, faults] }}",
        $"access.users.app {{ token-sha256 = \"{Token}{Token}\", may = [read] }}",
        "access.users.app { token-file = \"FOLDER/token\", may = [replicate] }",
        "access.users.app { certificate = app, may = [read] }",
        $"access {{ anonymous = [read], users.app {{ token = \"{Token}\", may = [write] }} }}",
        "access.users.\"app.1@example.com\" { certificate = app, may = [monitor] }",
        "access.users.app { password-file = \"FOLDER/token\", may = [read] }",
        $"access.users.app {{ token = [\"{Token}\", \"{Token}0\"], may = [read] }}",
        $"access.users.app {{ token-sha256 = [\"{Token}{Token}\", \"{Token}{new string('0', 32)}\"], may = [read] }}",
        "access.anonymous = [read, write]",
        "access.rules-file = \"FOLDER/access.hocon\"",
    ];

    [Fact]
    public void Settings_and_their_defaults_remain()
    {
        using var stream = typeof(PaxiSettings).Assembly.GetManifestResourceStream("Paxi.Remoting.reference.conf")
            ?? throw new InvalidOperationException("Paxi.Remoting holds no reference.conf");
        using var reader = new StreamReader(stream);
        var present = Flatten("paxi", ConfigurationFactory.ParseString(reader.ReadToEnd()).GetValue("paxi"))
            .Concat(ProtocolList.All.Select(static protocol => (protocol.Name, Own: protocol.Settings.In(Config.Empty)))
                .Where(static protocol => !protocol.Own.IsEmpty)
                .SelectMany(static protocol => Flatten($"paxi.protocol.{protocol.Name}", protocol.Own.Root)))
            .Order(StringComparer.Ordinal).ToList();
        Released.AssertKept("settings.txt", () => present, old => old.Except(present).Select(line =>
        {
            var key = line[..(line.IndexOf('=', StringComparison.Ordinal) + 1)];
            return present.Find(one => one.StartsWith(key, StringComparison.Ordinal)) is { } now
                ? $"{line} is now {now}" : $"{line} is gone";
        }).Except(ChangedDefaults));
    }

    [Fact]
    public void Values_and_keys_without_a_default_are_still_accepted()
    {
        var folder = Directory.CreateTempSubdirectory("paxi-settings-").FullName;
        try
        {
            File.WriteAllText(Path.Combine(folder, "token"), Token);
            File.WriteAllText(Path.Combine(folder, "access.hocon"), "users.app { certificate = app, may = [read] }");
            Assert.NotNull(Rejection(folder, "access.users.app { unknown = 1 }"));
            Released.AssertKept("settings-accepted.txt", () => Choices, released => released
                .Select(line => Rejection(folder, line) is { } reason ? $"{line} is rejected: {reason}" : null)
                .OfType<string>());
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <returns>Null when a file with that line in its section <c>paxi</c> is accepted.</returns>
    private static string? Rejection(string folder, string line)
    {
        var file = Path.Combine(folder, "cluster.hocon");
        var setting = line.Replace("FOLDER", folder.Replace('\\', '/'), StringComparison.Ordinal);
        File.WriteAllText(file, $"paxi {{\naddress.\"1.1\" = \"akka.tcp://paxi@127.0.0.1:1735\"\n{setting}\n}}");
        return Record.Exception(() => PaxiSettings.Load(file, SettingsOverrides.None))?.Message;
    }

    private static IEnumerable<string> OneOf(string key, params string[] words) =>
        words.Select(word => $"{key} = {word}");

    private static IEnumerable<string> Flatten(string path, HoconValue value)
    {
        if (!value.IsObject())
        {
            return [$"{path} = {value.GetString()}"];
        }

        var items = value.GetObject().Items;
        return items.Count == 0
            ? [$"{path} = {{}}"]
            : items.SelectMany(item => Flatten($"{path}.{item.Key}", item.Value));
    }
}
