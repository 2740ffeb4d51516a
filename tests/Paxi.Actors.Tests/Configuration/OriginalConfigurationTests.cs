using System.Text.Json;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Configuration;

public sealed class OriginalConfigurationTests
{
    private const string OneReplica = """ "address": { "1.1": "tcp://a:1" } """;

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true, NewLine = "\r\n" };

    [Fact]
    public void Fields_become_settings_and_the_others_are_named()
    {
        var settings = Parse("""
            "Address": { "1.10": "udp://b:2", "1.2": "tcp://a:1", "2.1": "[::1]:3" },
            "http_address": { "1.2": "http://a:81" },
            "policy": "ema", "threshold": 0.25, "thrifty": true, "buffer_size": 8, "multiversion": true,
            "benchmark": { "T": 1 }, "paxi": { "admin": true, "steal": { "adaptive": false } },
            "akka": { "loglevel": "ERROR" }
            """);

        Assert.Equal(
            ["1.2 akka.tcp://paxi@a:1 http://a:81/", "1.10 akka.tcp://paxi@b:2 ", "2.1 akka.tcp://paxi@[::1]:3 "],
            settings.Replicas.Select(static one => $"{one.Id} {one.Remote} {one.Rest}"));
        string[] keys = ["steal.policy", "steal.threshold", "steal.adaptive", "thrifty", "admin"];
        Assert.Equal(["ema", "0.25", "false", "true", "true"], keys.Select(key => settings.Section.GetString(key)));
        Assert.Equal("ERROR", settings.Akka.GetString("akka.loglevel"));
        Assert.Contains(": buffer_size, multiversion.", Assert.Single(settings.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "consecutive")]
    [InlineData(""", "thrifty": null, "http_address": {}, "paxi": {}""", "consecutive")]
    [InlineData(""", "policy": "" """, "null")]
    [InlineData(""", "policy": "null" """, "null")]
    public void The_policy_has_the_default_of_the_original(string field, string policy) =>
        Assert.Equal(policy, Parse(OneReplica + field).Section.GetString("steal.policy") ?? "null");

    [Theory]
    [InlineData(""" "address": { "one": "tcp://a:1" } """, "\"one\" is not a replica ID")]
    [InlineData(""" "address": { "1.1": "tcp://:1" } """, "it must be tcp://HOST:PORT (config.json:1)")]
    [InlineData(OneReplica + """, "http_address": 3""", "must be an object")]
    [InlineData(OneReplica + """, "threshold": [1]""", "must have a single value")]
    [InlineData(OneReplica + """, "paxi": { "admn": true }""", "did you mean admin?")]
    [InlineData(OneReplica + """, "access": { "users": {} }""", "move it into an object \"paxi\"")]
    [InlineData(OneReplica + """, "TLS": { "key": "a.key" }""", "move it into an object \"paxi\"")]
    public void A_wrong_field_is_named(string fields, string error) => Assert.Contains(
        error, Assert.Throws<ConfigurationException>(() => Parse(fields)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("benchmark", true)]
    [InlineData("Benchmark", true)]
    [InlineData("other", false)]
    public void The_name_of_the_workload_may_have_any_case(string name, bool isWorkload)
    {
        var directory = Directory.CreateTempSubdirectory("paxi-tests-");
        try
        {
            var path = Path.Combine(directory.FullName, "config.json");
            File.WriteAllText(path, $$"""{ {{OneReplica}}, "{{name}}": { "K": 5 } }""");

            Assert.Equal(isWorkload, OriginalConfiguration.HasBenchmark(path));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public void An_Akka_address_stays_as_it_is() => Assert.Equal(
        "akka.tcp://paxi@a:1",
        Parse(""" "address": { "1.1": "akka.tcp://paxi@a:1" } """).Replicas[0].Remote.ToString());

    [Fact]
    public void Hocon_without_its_section_remains_an_error() => Assert.Throws<ConfigurationException>(
        static () => PaxiSettings.Parse("cluster.hocon", OneReplica, SettingsOverrides.None));

    [Fact]
    public void Any_text_in_a_field_stays_text_or_is_rejected_in_one_line()
    {
        var text = Property.Text(["\"", "\\", "\n", "paxi.admin = on", "${A}", "}", ",", "#", "1.1", "a:1", "é"], 0, 5);
        var names = Gen.OneOf(text, Gen.OneOf("address", "http_address", "policy", "threshold", "thrifty", "akka"));
        Gen.Select(names, text, Gen.Int[0, 3], Gen.Bool).ForAll(300, static sample =>
        {
            var (name, value, shape, isIndented) = sample;
            object[] shapes = [value, new[] { value }, Map("1.1", value), Map(value, "a:1")];
            var fields = Map("address", Map("1.1", "tcp://a:1"));
            fields[name] = shapes[shape];
            var json = JsonSerializer.Serialize(fields, isIndented ? Indented : null);
            try
            {
                Assert.False(PaxiSettings.Parse("config.json", json, SettingsOverrides.None).Admin);
            }
            catch (ConfigurationException fault)
            {
                Assert.DoesNotContain('\n', fault.Message);
            }
        });

        static Dictionary<string, object> Map(string key, object value) => new() { [key] = value };
    }

    private static PaxiSettings Parse(string fields) =>
        PaxiSettings.Parse("config.json", $"{{{fields}}}", SettingsOverrides.None);
}
