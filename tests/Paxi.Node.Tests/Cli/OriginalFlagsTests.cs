using System.CommandLine;
using CsCheck;
using Paxi.Node.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class OriginalFlagsTests : CommandLineSpec
{
    private const string Original = "\uFEFF{\"address\":{\"1.1\":\"tcp://127.0.0.1:1\"},\r\n\"thrifty\":true}\r\n";

    private static readonly ParserConfiguration Parsing = new() { EnablePosixBundling = false };

    private readonly RootCommand _root = PaxiCommandLine.Create(
        new CliContext(Stream.Null, TextWriter.Null, Stream.Null, false, static () => 80)
        {
            OpenCluster = static _ => throw new InvalidOperationException("no cluster was expected"),
        });

    [Theory]
    [InlineData("server -id=1.1 -algorithm raft -config=a=b", "server --id=1.1 --algorithm raft --config=a=b")]
    [InlineData("server -log_dir . --log_level=INFO -sim=false -id 1.1", "server --log-level info --id 1.1")]
    [InlineData("server -id 1.1 -sim=true -algorithm=paxos", "up --algorithm=paxos")]
    [InlineData("server --data -sim -id 1.1", "server --data -sim --id 1.1")]
    [InlineData("put -id 1.2 -- -id -config", "put --id 1.2 -- -id -config")]
    [InlineData("put key -help -id 1.2", "put key -help --id 1.2")]
    [InlineData("server -adaptive=true -ephemeral_leader=false -id 1.1", "server --id 1.1")]
    [InlineData("put -id 1.1", null)]
    [InlineData("get -help", null)]
    [InlineData("lock job -- run -id 1", null)]
    [InlineData("up --id 1.1", null)]
    public void Flags_are_translated_and_values_are_not(string line, string? translated) =>
        Assert.Equal(translated ?? line, Translate(line));

    [Theory]
    [InlineData("server --id 1.1", true)]
    [InlineData("server -sim", true)]
    [InlineData("shell -id 1.1", true)]
    [InlineData("server -id 1.1 -config=other", false)]
    [InlineData("server --id 1.1 --join a:1 --address b:1", false)]
    [InlineData("get key -id 1.1 --at a:1", false)]
    [InlineData("get key", false)]
    [InlineData("up", false)]
    public void The_default_file_of_the_original_is_the_last_choice(string line, bool isUsed)
    {
        var file = Write("config.json", Original);
        Assert.DoesNotContain(file, Translate(line), StringComparison.Ordinal);
        File.Delete(ConfigurationFile);
        Assert.Equal(isUsed, Translate(line).Contains($"--config {file}", StringComparison.Ordinal));
        Write("config.json", """{ "address": "of another program" }""");
        Assert.DoesNotContain(file, Translate(line), StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_asks_the_replicas_of_such_a_file_for_their_protocol()
    {
        Assert.NotNull(AtOption.Choose(null, Write("config.json", Original), null));
        Assert.Null(AtOption.Choose(null, Write("own.json", """{ "paxi": { "admin": true } }"""), null));
    }

    [Theory]
    [InlineData("")]
    [InlineData("server ")]
    public async Task One_hyphen_asks_for_help(string command) =>
        Assert.Equal((await RunAsync($"{command}--help")).Out, (await RunAsync($"{command}-help")).Out);

    [Fact]
    public async Task A_flag_that_changes_the_protocol_is_never_ignored() => Assert.Contains(
        "\"grid\": { \"fz\": N }", await ErrorOfAsync("server", "-id=1.1", "-fz=0"), StringComparison.Ordinal);

    [Fact]
    public async Task A_flag_with_its_default_value_is_accepted() =>
        Assert.Equal((await RunAsync("server --help")).Out, (await RunAsync("server -adaptive=true -help")).Out);

    [Fact]
    public void A_valid_command_line_never_changes()
    {
        var words = Property.Text(
            [" -id", " --id", " -id=", " 1.1", " -sim", " -help", " --", " -", " -config", " -log_dir", " k"], 0, 5);
        Gen.Select(Gen.OneOf("put", "get", "lock", "server", "shell"), words).ForAll(500, sample =>
        {
            var line = sample.Item1 + sample.Item2;
            Assert.True(Translate(line) == line || _root.Parse(line.Split(' '), Parsing).UnmatchedTokens.Count > 0);
        });
    }

    private string Translate(string line)
    {
        var words = line.Split(' ');
        var flags = OriginalFlags.Translate(words, _root.Parse(words, Parsing), hasCluster: false, PathOf(""));
        return string.Join(' ', flags.Arguments);
    }
}
