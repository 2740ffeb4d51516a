using Paxi.Actors.Clients;
using Paxi.Node.Cli;
using Paxi.Node.Tests.Hosting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Standard output that takes nothing: what was done is done, and nothing is thrown.</summary>
[Trait("Category", "medium")]
public sealed class UnprintedTests : CommandLineSpec
{
    [Theory]
    [InlineData("put 42 x")]
    [InlineData("put 42 x --json")]
    [InlineData("get 42")]
    [InlineData("get 42 --file -")]
    [InlineData("delete 42")]
    [InlineData("members")]
    [InlineData("get --help")]
    [InlineData("--help")]
    [InlineData("--version")]
    [InlineData("")]
    public async Task Success_with_unwritable_output_is_reported_on_standard_error_with_status_4(string line)
    {
        Cluster.Client = static _ => new Reply { Outcome = Outcome.Done, Value = "x"u8.ToArray() };
        Cluster.Replica = static (_, _) => (System.Net.HttpStatusCode.OK, "epoch 1: 1.1, 1.2, 1.3\n");
        var (status, error) = await RunAsync(new Broken(new IOException("No space left on device")), line);

        Assert.Equal(4, status);
        Assert.EndsWith(": done, but the output could not be written: No space left on device\n", error, StringComparison.Ordinal);
        Assert.Single(error.TrimEnd('\n').Split('\n'));
    }

    [Theory]
    [InlineData(Outcome.Failed, 1)]
    [InlineData(Outcome.Unknown, 3)]
    public async Task An_unsuccessful_command_keeps_its_exit_status_if_the_output_is_unwritable(
        Outcome outcome, int expected)
    {
        Cluster.Client = _ => new Reply { Outcome = outcome, Error = "so" };
        var (status, error) = await RunAsync(new Broken(new UnauthorizedAccessException("x", new IOException("Bad file descriptor"))), "put 42 x --json");

        Assert.Equal(expected, status);
        Assert.EndsWith("\npaxi put: the output could not be written: Bad file descriptor\n", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("up")]
    [InlineData("server --id 1.1")]
    public async Task Replicas_serve_and_tell_it_at_their_end(string line)
    {
        await using var cluster = new TestCluster(1);
        using var stop = new CancellationTokenSource();
        var run = RunAsync(
            new Broken(new IOException("No space left on device")), $"{line} --config {cluster.ConfigurationFile} --journal memory", stop.Token);
        await cluster.UntilAsync("it serves", async () =>
        {
            try
            {
                return await cluster.GetAsync(1, "health") == "ok\n";
            }
            catch (Exception fault) when (Polling.IsRequestFailure(fault))
            {
                return false;
            }
        });

        await stop.CancelAsync();

        var verb = line.Split(' ')[0];
        Assert.Equal((4, $"paxi {verb}: done, but the output could not be written: No space left on device\n"), await run);
    }

    [Fact]
    public async Task A_broken_pipe_is_not_an_error() =>
        Assert.Equal((0, ""), await RunAsync(new Broken(new IOException("Broken pipe")), "--help"));

    [Fact]
    public async Task A_log_goes_on_when_its_disk_has_room_again()
    {
        var disk = new Broken(new IOException("No space left on device"));
        var output = new PrintedStream(disk);
        await using var writer = StandardStreams.Writer(output);
        writer.WriteLine("lost");
        disk.Fault = null;
        writer.WriteLine("kept");

        Assert.Equal("kept\n", System.Text.Encoding.UTF8.GetString(disk.ToArray()));
        Assert.Equal(("No space left on device", null), (output.TakeProblem(), output.TakeProblem()));
    }

    private async Task<(int Status, string Error)> RunAsync(Stream output, string line, CancellationToken cancellation = default)
    {
        using var error = new StringWriter { NewLine = "\n" };
        var context = new CliContext(output, error, Stream.Null, false, () => 80) { OpenCluster = _ => Cluster };
        return (await PaxiCommandLine.RunAsync(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), context, cancellation), error.ToString());
    }

    private sealed class Broken(Exception fault) : MemoryStream
    {
        public Exception? Fault { get; set; } = fault;

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            Check();
            base.Write(buffer);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Check();
            return base.WriteAsync(buffer, cancellationToken);
        }

        private void Check()
        {
            if (Fault is { } known)
            {
                throw known;
            }
        }
    }
}
