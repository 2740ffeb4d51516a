using System.CommandLine;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Cli.Coordination;

/// <summary><c>paxi lock</c>.</summary>
internal static class LockVerb
{
    public static Verb Create(CliContext context)
    {
        var name = Inputs.Text("NAME", "the lock; its keys begin with NAME/");
        var command = new Argument<string[]>("COMMAND")
        {
            Description = "what to run, behind a lone --",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var timeToLive = StoreInputs.TimeToLive("how long others wait when this process dies, in seconds (default: 10)");
        var value = Inputs.Word("--value", "V", "what others read as the holder's value");
        var once = StoreInputs.Flag("--try", "do not wait when another holds it");
        var common = new CommonOptions("how long to wait for the lock, in seconds (default: for ever)");
        var verb = new Verb("lock", VerbGroup.Store, "Run a command while holding a lock", "paxi lock nightly -- date")
        {
            KeepsInterrupts = true,
            Notes =
            [
                "The command finds PAXI_LOCK_FENCE, greater than that of every earlier holder, and PAXI_LOCK_KEY in its environment.",
                "On Linux, the lock is held until the command and all its descendants have ended.",
                "Signals go to the command, and after its end to its descendants. A lost lock kills them all.",
                "Without a command it prints the fence and the key, and holds the lock until Ctrl-C.",
                "Exit status: the command's; else 0 released, 1 not acquired, 2 the command cannot be started, 3 lost, 130 interrupted while waiting.",
            ],
        };
        verb.Add(name);
        verb.Add(command);
        common.AddTo(verb, timeToLive, value, once);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) =>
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
                using var locked = new LockedCommand(context.InShell, cancellation);
                return await RunAsync(call, wanted, options, parsed.GetValue(once), words, locked);
            }
        });
        return verb;
    }

    private static async Task<int> RunAsync(
        StoreCall call, string name, LockOptions options, bool triesOnce, string[] words, LockedCommand command)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(command.Interrupted);
        patience.CancelAfter(call.Timeout ?? Timeout.InfiniteTimeSpan);
        IHeldLock? held;
        try
        {
            held = triesOnce
                ? await call.Client.TryAcquireLockAsync(name, options, patience.Token)
                : await call.Client.AcquireLockAsync(name, options, patience.Token);
        }
        catch (OperationCanceledException) when (!command.Interrupted.IsCancellationRequested)
        {
            return call.NotDone(
                Outcome.Failed, "not acquired", $"{Inputs.Quote(name)} was not to be had within {call.Timeout?.TotalSeconds} s");
        }
        catch (PaxiException fault)
        {
            return call.NotDone(Outcome.Failed, "not acquired", call.Why(fault.Reply));
        }

        if (held is null)
        {
            return call.NotDone(Outcome.Failed, "not acquired", $"another holds {Inputs.Quote(name)}");
        }

        await using (held)
        {
            return words.Length == 0 ? await HoldAsync(call, held, command.Interrupted) : await RunAsync(call, held, command, words);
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
        if (await command.RunAsync(words, held, keepsOutput: call.IsJson) is not { } status)
        {
            return Lost(call, held, "lost, and the command was ended");
        }

        call.Done(null, json =>
        {
            Write(json, held);
            json.WriteNumber("exit_status", status);
        });
        return status;
    }

    private static int Lost(StoreCall call, IHeldLock held, string what) => call.NotDone(
        Outcome.Unknown, what, $"the lease of {Inputs.Quote(held.Name)} was not renewed in time, or its key was deleted",
        json => Write(json, held));

    private static void Write(Utf8JsonWriter json, IHeldLock held)
    {
        json.WriteString("name", held.Name);
        json.WriteString("key", held.Key);
        json.WriteNumber("fence", held.Fence);
    }
}
