using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>How <c>paxi lock</c> starts its command, and how long it holds the lock.</summary>
public sealed class LockCommandTests(LockCommandTests.Replica replica) : IClassFixture<LockCommandTests.Replica>
{
    /// <summary>Starts an orphan in a new session, which writes its ID and runs until the file "stop" exists.</summary>
    private const string Daemon =
        "(setsid sh -c 'echo $$ >id; mv id daemon; until [ -e stop ] || [ ! -e daemon ]; do sleep 0.05; done' &)";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly string _name = Guid.NewGuid().ToString("N");

    private string Folder => Path.Combine(replica.Cluster.Directory, _name);

    [LinuxFact]
    public async Task The_command_is_found_by_PATH_alone()
    {
        const string Files = """
            mkdir first second; echo 'echo local' >job; echo 'echo plain' >first/job; echo 'echo found $1' >second/job
            chmod +x job second/job; PATH=$PWD/first:$PWD/second:$PATH
            """;
        Assert.Equal((0, "found it"), await RunAsync($"{Files}; \"$@\" -- job it"));
        Assert.Equal((0, "local"), await RunAsync("\"$@\" -- ./job"));
        var (status, output) = await RunAsync("\"$@\" -- job 2>&1");
        Assert.Equal(2, status);
        Assert.Contains("COMMAND must be a program", output, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task The_command_gets_the_callers_input_but_not_the_rest_of_a_script()
    {
        Assert.Equal((0, "text"), await RunAsync("echo text | \"$@\" cat"));

        // The comment is longer than what the shell has read ahead.
        await using var shell = PaxiProcess.Start("shell", "--config", replica.Cluster.ConfigurationFile);
        await shell.Input.WriteAsync($"lock {_name} -- cat\n#{new string('-', 20_000)}\nput {_name} 1\n");
        shell.Input.Close();
        Assert.Equal((0, "ok"), (await shell.ExitStatusAsync(Timeout), string.Join('\n', shell.Output)));
    }

    [LinuxTheory]
    [InlineData("watch k", 130)]
    [InlineData("shell <<<'watch k'", 3)]
    public async Task SIGHUP_lets_other_subcommands_clean_up_as_SIGTERM_does(string command, int status)
    {
        var config = replica.Cluster.ConfigurationFile;
        await using var process = PaxiProcess.StartInScript(
            $"exec env --default-signal \"$@\" {command} --config '{config}' 2>&1");
        await process.UntilOutputAsync("watching", Timeout);
        await ExternalProgram.RunAsync("sh", "-c", $"kill -HUP {process.Id}");
        Assert.Equal(status, await process.ExitStatusAsync(Timeout));
    }

    [LinuxFact]
    public async Task No_signal_is_blocked_and_only_what_nohup_ignores_stays_ignored()
    {
        const string Show = "\"$@\" -- grep -E '^Sig(Blk|Ign)' /proc/self/status";
        Assert.Equal(
            (0, "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000"),
            await RunAsync($"env --default-signal --block-signal=USR1 {Show}"));
        Assert.Equal(
            (0, "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000001"),
            await RunAsync($"env --default-signal nohup {Show}"));
    }

    [LinuxFact]
    public async Task The_environment_is_the_callers_with_the_variables_of_the_lock()
    {
        const string Compare =
            "diff <(env | sort) <(\"$@\" -- env | sort) | grep '^[<>]' | grep -v ' _=' | cut -d= -f1";
        const string Added = "> PAXI_LOCK_FENCE\n> PAXI_LOCK_KEY\n> PAXI_LOCK_RUN";
        const string Private = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
        Assert.Equal((0, Added), await RunAsync($"unset {Private}; {Compare}"));
        Assert.Equal((0, Added), await RunAsync($"export {Private}=1; {Compare}"));
    }

    [LinuxFact]
    public async Task Standard_input_and_the_exit_status_are_passed_on()
    {
        Assert.Equal((127, "in"), await RunAsync("echo in | \"$@\" -- sh -c 'cat; exit 127'"));
        Assert.Equal((137, ""), await RunAsync("env --ignore-signal=CHLD \"$@\" -- sh -c 'kill -9 $$'"));

        var (status, output) = await RunAsync("\"$@\" --json -- sh -c 'echo $PAXI_LOCK_FENCE; exit 7' 2>fence");
        var fence = JsonElement.Parse(output).GetProperty("fence");
        Assert.Equal((7, $"{fence}\n"), (status, await File.ReadAllTextAsync(Path.Combine(Folder, "fence"))));
    }

    [LinuxTheory]
    [InlineData("")]
    [InlineData("> >(cat)")]
    public async Task The_lock_is_held_until_an_orphan_in_another_session_has_ended(string unrelatedChild)
    {
        await using var holder = await StartWithDaemonAsync("echo $$ >command; exit 5", unrelatedChild);
        var command = await IdAsync("command");
        await replica.Cluster.UntilAsync("the command has ended", () => Task.FromResult(!Exists(command)));
        Assert.Equal(1, (await RunAsync("\"$@\" --try -- true")).Status);

        await File.WriteAllTextAsync(Path.Combine(Folder, "stop"), "");
        Assert.Equal(5, await holder.ExitStatusAsync(Timeout));
        Assert.Equal(0, await replica.Client.CountAsync(KeyRange.Prefix(_name)));
    }

    [LinuxTheory]
    [InlineData("TERM", "-", 128 + 15)]
    [InlineData("TERM", "'exit 6'", 6)]
    [InlineData("HUP", "-", 128 + 1)]
    public async Task A_signal_that_stops_the_command_reaches_all_descendants(string signal, string trap, int status)
    {
        await using var holder = await StartWithDaemonAsync($"""
            trap {trap} {signal}; until [ -e daemon ]; do sleep 0.05; done
            kill -{signal} $PPID; while :; do sleep 0.05; done
            """);
        Assert.Equal(status, await holder.ExitStatusAsync(Timeout));
        Assert.False(Exists(await IdAsync("daemon")));
    }

    [LinuxTheory]
    [InlineData("TERM")]
    [InlineData("HUP")]
    [InlineData("USR1")]
    public async Task A_command_that_handles_a_signal_can_let_its_child_finish(string signal)
    {
        var script = $"""
            cat >job <<'END'
            trap 'touch handled' {signal}
            (kill -{signal} $PPID; until [ -e handled ]; do sleep 0.05; done; echo finished) &
            wait; wait
            END
            exec env --default-signal "$@" -- sh job
            """;
        Assert.Equal((0, "finished"), await RunAsync(script));
    }

    [LinuxTheory]
    [InlineData("exit")]
    [InlineData("while :; do (sleep 120 &); sleep 0.05; done")]
    public async Task A_lost_lock_kills_all_descendants(string command)
    {
        await using var holder = await StartWithDaemonAsync(command);
        await replica.Client.DeleteRangeAsync(KeyRange.Prefix(_name));

        // This also waits until no process has the output open.
        Assert.Equal(3, await holder.ExitStatusAsync(Timeout));
        Assert.False(Exists(await IdAsync("daemon")));
    }

    [LinuxTheory]
    [InlineData("sh", "kill -9 $PPID; exec sleep 120")]
    [InlineData("sh", "(setsid sleep 120 &); kill -9 $PPID")]
    [InlineData("sh", "setsid sh -c \"kill -9 -$PPID; sleep 120\"")]
    [InlineData("sh", "(while [ -e /proc/$$ ]; do sleep 0.05; done; kill -9 $PPID; sleep 120) &")]
    [InlineData("sh", "kill -9 $PPID; for i in $(seq 100); do env -i sleep 120 & done; wait")]

    // The forwarded signal shows that paxi has finished starting the command.
    [InlineData("env -i sh", "trap 'kill -9 $PPID' USR1; (sleep 120; :) & kill -USR1 $PPID; wait; wait")]
    public async Task A_killed_holder_leaves_no_descendant_running(string shell, string job)
    {
        // cat ends when no descendant has the pipe open.
        var script = $"""
            cat >job <<'END'
            {job}
            END
            set -o pipefail
            setsid "$@" -- {shell} job 2>&1 | timeout 30 cat
            """;
        Assert.Equal((128 + 9, ""), await RunAsync(script));
    }

    [LinuxTheory]
    [InlineData("exec sleep 120")]
    [InlineData("(setsid env -i sleep 120 &); sleep 120")]
    public async Task A_suspended_holder_leaves_no_descendant_running_beside_the_next_holder(string job)
    {
        // The descendants of the first command hold the lock of a file, which the second command tries to take.
        var script = $"""
            cat >job <<'END'
            exec 9>file; flock 9; kill -STOP $PPID; touch suspended
            {job}
            END
            "$@" --ttl 5 -- sh job & holder=$!
            until [ -e suspended ]; do sleep 0.05; done
            "$@" -- flock -n file echo alone
            kill -CONT $holder
            wait $holder
            """;
        Assert.Equal((3, "alone"), await RunAsync(script));
    }

    [LinuxFact]
    public async Task A_command_outlasts_the_time_to_live_while_its_lock_is_renewed() =>
        Assert.Equal((0, "finished"), await RunAsync("\"$@\" --ttl 5 -- sh -c 'sleep 6; echo finished'"));

    [LinuxFact]
    public async Task A_killed_holder_leaves_the_rest_of_its_process_group_running() => Assert.Equal(
        (0, "survived"),
        await RunAsync("\"$@\" -- sh -c 'kill -9 $PPID; sleep 120' | (timeout 30 cat && echo survived)"));

    [LinuxTheory]
    [InlineData("STOP")]
    [InlineData("KILL")]
    public async Task A_holder_exits_although_its_watchdog_does_not_run(string signal)
    {
        var script = $"""
            cat >job <<'END'
            for id in $(grep -ls "^PPid:.$PPID$" /proc/[0-9]*/status | cut -d/ -f3); do
              [ $id = $$ ] || (kill -{signal} $id && echo signaled)
            done
            exit 5
            END
            exec timeout -s KILL 30 "$@" -- sh job
            """;
        Assert.Equal((5, "signaled"), await RunAsync(script));
    }

    private static bool Exists(string id) => Directory.Exists($"/proc/{id}");

    private PaxiProcess Start(string script) => PaxiProcess.StartInScript(
        $"cd '{Directory.CreateDirectory(Folder).FullName}'; {script}",
        "lock", _name, "--config", replica.Cluster.ConfigurationFile);

    private async Task<(int Status, string Output)> RunAsync(string script)
    {
        await using var process = Start(script);
        return (await process.ExitStatusAsync(Timeout), string.Join('\n', process.Output));
    }

    private async Task<PaxiProcess> StartWithDaemonAsync(string command, string redirection = "")
    {
        Directory.CreateDirectory(Folder);
        await File.WriteAllTextAsync(Path.Combine(Folder, "job"), $"{Daemon}\n{command}\n");
        var holder = Start($"exec env --default-signal \"$@\" -- sh job {redirection}");
        await IdAsync("daemon");
        return holder;
    }

    private async Task<string> IdAsync(string file)
    {
        var path = Path.Combine(Folder, file);
        await replica.Cluster.UntilAsync(
            $"{file} is written", () => Task.FromResult(new FileInfo(path) is { Exists: true, Length: > 0 }));
        return (await File.ReadAllTextAsync(path)).TrimEnd();
    }

    public sealed class Replica : IAsyncLifetime
    {
        internal ProcessCluster Cluster { get; } = new(1);

        internal PaxiClient Client { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            await Cluster.StartAllAsync();
            Client = PaxiClient.Connect(PaxiSettings.Load(Cluster.ConfigurationFile, SettingsOverrides.None));
        }

        public async Task DisposeAsync()
        {
            await Client.DisposeAsync();
            await Cluster.DisposeAsync();
        }
    }
}
