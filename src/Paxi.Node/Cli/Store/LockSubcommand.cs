using System.CommandLine;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary><c>paxi lock</c>: acquires a distributed lock and holds it while a command runs.</summary>
internal static class LockSubcommand
{
    public static Subcommand Create(CliContext context)
    {
        var name = Inputs.Text("NAME", "the name of the lock; its keys have the prefix NAME/");
        var command = new Argument<string[]>("COMMAND")
        {
            Description = "the command to run, after --",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var timeToLive = StoreInputs.TimeToLive(
            "how long the lock stays held if this process dies, in seconds (default: 10)");
        var value = Inputs.Word(
            "--value", "V", "a value that other clients can read while this process holds the lock");
        var once = StoreInputs.Flag("--try", "fail instead of waiting if the lock is already held");
        var common = new CommonOptions("how long to wait for the lock, in seconds (default: no limit)");
        var subcommand = new Subcommand(
            "lock", HelpGroup.Store, "Run a command while holding a lock", "paxi lock nightly -- date")
        {
            KeepsInterrupts = true,
            OtherCommand = command,
            Notes =
            [
                "The command gets the environment variable PAXI_LOCK_KEY, and the fencing token PAXI_LOCK_FENCE, "
                + "which is greater than that of every earlier holder.",
                "On Linux, the lock is held until the command and all its descendants have ended. If paxi lock is "
                + "killed, or is suspended until the lock is lost, they are killed.",
                "Signals are forwarded to the command, or to its descendants after it has exited. If the lock is lost, "
                + "all of them are killed.",
                "The command inherits standard input. In a script for paxi shell, its input is empty.",
                "Without a command, paxi lock prints the fencing token and the key, and holds the lock until Ctrl-C.",
                "Exit status: that of the command, or 128 plus the number of the signal that ended it. Otherwise: "
                + "0 released, 1 not acquired, 2 the command cannot be started, 3 the lock was lost, "
                + "130 interrupted while waiting.",
            ],
        };
        subcommand.Add(name);
        subcommand.Add(command);
        common.AddTo(subcommand, timeToLive, value, once);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) =>
        {
            var (wanted, words) = (parsed.GetRequiredValue(name), parsed.GetValue(command) ?? []);
            if (wanted.Length == 0 || words is ["", ..])
            {
                throw new UsageException($"{(wanted.Length == 0 ? "NAME" : "COMMAND")} must not be empty");
            }

            var options = new LockOptions { Value = parsed.GetValue(value) ?? "" };
            options = options with { TimeToLive = parsed.GetValue(timeToLive) ?? options.TimeToLive };
            return StoreCall.RunAsync(context, common, parsed, cluster, LockAsync, cancellation);

            async Task<int> LockAsync(StoreCall call)
            {
                using var locked = new LockedCommand(context, cancellation);
                return await RunAsync(call, wanted, options, parsed.GetValue(once), words, locked);
            }
        });
        return subcommand;
    }

    private static async Task<int> RunAsync(
        StoreCall call, string name, LockOptions options, bool triesOnce, string[] words, LockedCommand command)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(command.Interrupted);
        deadline.CancelAfter(call.Timeout ?? Timeout.InfiniteTimeSpan);
        IHeldLock? held;
        try
        {
            held = triesOnce
                ? await call.Client.TryAcquireLockAsync(name, options, deadline.Token)
                : await call.Client.AcquireLockAsync(name, options, deadline.Token);
        }
        catch (OperationCanceledException) when (!command.Interrupted.IsCancellationRequested)
        {
            // The wait does not show whether the lock was held or had no quorum.
            var probe = await call.Client.SendAsync(
                new Get($"{name}/") { Mode = ReadMode.Log, Timeout = TimeSpan.FromSeconds(0.5) });
            return call.NotDone(
                Outcome.Failed,
                "not acquired",
                $"{Inputs.Quote(name)} did not become available within {call.Timeout?.TotalSeconds} s"
                    + (probe.FailureKind == FailureKind.NoQuorum ? $", and a read failed: {probe.Error}" : ""));
        }
        catch (PaxiException fault)
        {
            return call.NotDone(Outcome.Failed, "not acquired", call.Why(fault.Reply));
        }

        if (held is null)
        {
            return call.NotDone(Outcome.Failed, "not acquired", $"another client holds {Inputs.Quote(name)}");
        }

        await using (held)
        {
            return words.Length == 0
                ? await HoldAsync(call, held, command.Interrupted)
                : await RunAsync(call, held, command, words);
        }
    }

    private static async Task<int> HoldAsync(StoreCall call, IHeldLock held, CancellationToken interrupted)
    {
        call.Done($"{held.Fence}\t{ValueText.Escape(held.Key)}", json => Write(json, held));
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(interrupted, held.Lost);
        await Task.Delay(Timeout.InfiniteTimeSpan, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return held.Lost.IsCancellationRequested ? Lost(call, held, "lost") : ExitStatus.Good;
    }

    private static async Task<int> RunAsync(StoreCall call, IHeldLock held, LockedCommand command, string[] words)
    {
        if (await command.RunAsync(words, (IClientLock)held, keepsOutput: call.IsJson) is not { } status)
        {
            return Lost(call, held, "lost, and the command was killed");
        }

        call.Done(null, json =>
        {
            Write(json, held);
            json.WriteNumber("exit_status", status);
        });
        return status;
    }

    private static int Lost(StoreCall call, IHeldLock held, string what) => call.NotDone(
        Outcome.Unknown,
        what,
        $"the lease of {Inputs.Quote(held.Name)} was not renewed in time, or its key was deleted",
        json => Write(json, held));

    private static void Write(Utf8JsonWriter json, IHeldLock held)
    {
        json.WriteString("name", held.Name);
        json.WriteString("key", held.Key);
        json.WriteNumber("fence", held.Fence);
    }
}
