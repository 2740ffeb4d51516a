using System.CommandLine;
using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>get put delete cas add</c>: commands that use the client actor, with its session, retries and three outcomes.
/// </summary>
internal static class StoreSubcommands
{
    public const string Outcomes =
        "Exit status: 0 success, 1 failed without effect, 3 unknown outcome (the command may have taken effect, "
        + "or may still do so).";

    private const string TimeToLiveHelp = "make the key expire after this time, such as 20s, using a new lease";

    public static IEnumerable<Subcommand> Create(CliContext context) =>
    [
        Get(context), Put(context), Delete(context), Cas(context), Add(context),
        RevisionSubcommands.Watch(context), LeaseSubcommand.Create(context),
        LockSubcommand.Create(context), RevisionSubcommands.Compact(context), RetentionSubcommand.Create(context),
    ];

    /// <summary>Whether the word is the name or an alias of one of these subcommands.</summary>
    public static bool Has(string word) => word is "get" or "put" or "set" or "delete" or "del" or "cas" or "add"
        or "watch" or "lease" or "lock" or "compact" or "retention";

    private static Subcommand Get(CliContext context)
    {
        var key = Inputs.Key();
        var mode = Inputs.ReadMode();
        var file = Inputs.Word(
            "--file", "F", "write the exact bytes of the value to this file, or to standard output with -");
        var scans = new ScanOptions();
        var common = new CommonOptions();
        var subcommand = new Subcommand("get", HelpGroup.Store, "Read a key, or all keys with a prefix", "paxi get 42")
        {
            Notes =
            [
                "A missing key is not an error: the command prints `absent` to standard error and exits with 0. "
                + "In that case, --json prints a null value.",
                "--file F replaces the file only with a complete value. If the key is missing, the file is not "
                + "changed, and the exit status is 1.",
                "On a terminal, control characters are escaped (\\x1b). A pipe or file gets the exact bytes and a "
                + "newline. To omit the newline, use '--file -'.",
                "With --prefix, each line has a key, a tab and the value, always escaped. "
                + "Use --json for the exact bytes.",
                "With a total order, as in paxos, all lines are from one revision. In wpaxos, each key is read at its "
                + "own instant, so the lines may show part of a transaction. For one instant, use paxi export.",
                "Exit status: 0 success, 1 failed, 3 timed out.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        common.AddTo(subcommand, [mode, file, .. scans.All]);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            if (parsed.GetValue(file) is { } path and not "-")
            {
                Files.CheckPlace(path);
            }

            if (scans.Read(parsed, name, parsed.GetValue(mode), file) is { } scan)
            {
                return await StoreCall.RunAsync(
                    context, common, parsed, cluster,
                    call => scan.Range.IsSingle
                        ? GetEarlierAsync(context, call, scan, parsed.GetValue(file), cancellation)
                        : ScanOptions.PrintAsync(context, call, scan),
                    cancellation);
            }

            var reply = await common.SendAsync(
                parsed, cluster, new Get(name) { Mode = parsed.GetValue(mode) }, cancellation);
            if (reply.Outcome == Outcome.Done)
            {
                await PrintValueAsync(context, reply.Value, parsed.GetValue(file), common.IsJson(parsed), cancellation);
            }

            var status = StatusOfGet(reply.Value is not null, parsed.GetValue(file));
            return common.Finish(context, parsed, "get", name, reply, "value", status);
        });
        return subcommand;
    }

    private static async Task<int> GetEarlierAsync(
        CliContext context, StoreCall call, Scan scan, string? file, CancellationToken cancellation)
    {
        var entry = (await call.DoAsync<ScanResult>(scan)).Entries is [var found] ? found : null;
        await PrintValueAsync(context, entry?.Value, file, call.IsJson, cancellation);
        call.Done(null, json =>
        {
            json.WriteKey("key", scan.Range.ToString());
            json.WriteNumber("revision", scan.Revision);
            JsonLine.WriteValue(json, "value", entry?.Value);
            if (entry is not null)
            {
                StoreCall.WriteEntry(json, entry, hasValue: false);
            }
        });
        return StatusOfGet(entry is not null, file);
    }

    /// <summary>A script must not continue with the earlier content of a file that got no value.</summary>
    private static int StatusOfGet(bool hasValue, string? file) =>
        hasValue || file is null or "-" ? ExitStatus.Good : ExitStatus.Failed;

    private static Subcommand Put(CliContext context)
    {
        var key = Inputs.Key();
        var value = Inputs.OptionalText("VALUE", "the value as text; - reads it from standard input");
        var file = Inputs.Word("--file", "F", "read the value from this file");
        var lease = StoreInputs.Lease(
            "attach the key to this lease, so that it expires with the lease; in wpaxos, the key must already have it");
        var timeToLive = StoreInputs.TimeToLive(TimeToLiveHelp);
        var common = new CommonOptions();
        var subcommand = new Subcommand("put", HelpGroup.Store, "Write a key", "paxi put 42 hello")
        {
            Notes = ["Without --ttl or --lease, the write makes an expiring key permanent.", Outcomes],
        };
        subcommand.Aliases.Add("set");
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        subcommand.Add(value);
        common.AddTo(subcommand, file, lease, timeToLive);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            StoreInputs.CheckApart(parsed, lease, timeToLive);
            var bytes = await ReadValueAsync(context, parsed.GetValue(value), parsed.GetValue(file), cancellation);
            if ((parsed.GetValue(lease), parsed.GetValue(timeToLive)) is var (id, time) and not (null, null))
            {
                var put = new Put(name, bytes) { Lease = id ?? 0, TimeToLive = time };
                return await StoreCall.RunAsync(
                    context, common, parsed, cluster, call => LeaseSubcommand.PutAsync(call, put), cancellation);
            }

            var reply = await common.SendAsync(parsed, cluster, new Set(name, bytes), cancellation);
            if (reply.Outcome == Outcome.Done && !common.IsJson(parsed))
            {
                context.Out.WriteLine("ok");
            }

            return common.Finish(context, parsed, "put", name, reply, "previous", ExitStatus.Good);
        });
        return subcommand;
    }

    private static Subcommand Delete(CliContext context)
    {
        var key = Inputs.Key();
        var prefix = StoreInputs.Flag("--prefix", "delete all keys with the prefix KEY");
        var all = StoreInputs.Flag("--all", "with --prefix: allow an empty KEY (''), which deletes every key");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "delete", HelpGroup.Store, "Delete a key, or all keys with a prefix", "paxi delete 42")
        {
            Notes =
            [
                "With a total order, as in paxos, --prefix is atomic for up to 25,000 keys, and runs in batches above "
                + "that. In wpaxos, it is never atomic, and the restart of a replica can stop it partway.",
                "Exit status: 0 success, 1 failed, 3 unknown outcome. A failed delete has no effect, unless --prefix "
                + "reports that it stopped partway. Then run it again.",
            ],
        };
        subcommand.Aliases.Add("del");
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        common.AddTo(subcommand, prefix, all);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            StoreInputs.CheckNeeded(parsed, prefix, all);
            if (parsed.GetValue(prefix))
            {
                // A script passes an empty prefix if its variable is not set.
                return name.Length == 0 && !parsed.GetValue(all)
                    ? throw new UsageException("an empty prefix deletes every key; add --all to confirm")
                    : await StoreCall.RunAsync(
                        context, common, parsed, cluster, call =>
                            new PrefixDelete(context, call).RunAsync(name), cancellation);
            }

            var reply = await common.SendAsync(parsed, cluster, new Delete(name), cancellation);
            if (reply.Outcome == Outcome.Done && !common.IsJson(parsed))
            {
                context.Out.WriteLine(reply is { Value: null, IsValueKnown: true } ? "was absent" : "ok");
            }

            return common.Finish(context, parsed, "delete", name, reply, "previous", ExitStatus.Good);
        });
        return subcommand;
    }

    private static Subcommand Cas(CliContext context)
    {
        var key = Inputs.Key();
        var expected = Inputs.Text("EXPECTED", "the value that the key must have; omit it with --absent");
        var value = Inputs.OptionalText("NEW", "the new value");
        var absent = new Option<bool>("--absent")
        {
            Description = "write only if the key does not exist: cas KEY NEW --absent",
            Arity = ArgumentArity.Zero,
        };
        var timeToLive = StoreInputs.TimeToLive(TimeToLiveHelp);
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "cas", HelpGroup.Store, "Write a key if it has the expected value", "paxi cas 42 hello world")
        {
            Notes =
            [
                "Without --ttl, the write makes an expiring key permanent, as put does. If nothing is written, the key "
                + "keeps its time to live.",
                "Exit status: 0 written, 1 not written because the key has another value or the command failed, "
                + "3 unknown outcome.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        subcommand.Add(expected);
        subcommand.Add(value);
        common.AddTo(subcommand, absent, timeToLive);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var name = parsed.GetRequiredValue(key);
            var (old, wanted) = (parsed.GetRequiredValue(expected), parsed.GetValue(value));
            var command = (parsed.GetValue(absent), wanted) switch
            {
                (true, null) => new CompareAndSet(name, null, Encoding.UTF8.GetBytes(old)),
                (true, _) =>
                    throw new UsageException("--absent replaces EXPECTED; use paxi cas KEY NEW --absent"),
                (false, null) => throw new UsageException(
                    "NEW is missing: the value to write if the key holds EXPECTED"),
                _ => new CompareAndSet(name, Encoding.UTF8.GetBytes(old), Encoding.UTF8.GetBytes(wanted)),
            };
            CheckSize(command.Value.Length, "NEW");
            if (parsed.GetValue(timeToLive) is { } time)
            {
                return await StoreCall.RunAsync(
                    context, common, parsed, cluster, call => CasExpiringAsync(call, command, time), cancellation);
            }

            var reply = await common.SendAsync(parsed, cluster, command, cancellation);
            if (reply.Outcome == Outcome.Done && !common.IsJson(parsed))
            {
                context.Out.WriteLine(reply.Swapped ? "ok" : NotWritten(reply.Value));
            }

            return common.Finish(
                context, parsed, "cas", name, reply, "previous", reply.Swapped ? ExitStatus.Good : ExitStatus.Failed);
        });
        return subcommand;
    }

    private static async Task<int> CasExpiringAsync(StoreCall call, CompareAndSet cas, TimeSpan timeToLive)
    {
        var condition = cas.Expected is { } expected ? Condition.Holds(cas.Key, expected) : Condition.Absent(cas.Key);
        var put = new Put(cas.Key, cas.Value) { TimeToLive = timeToLive };

        // The result of a transaction does not name the new lease, so the key is read in both branches.
        var read = new Scan(KeyRange.Of(cas.Key));
        var result = await call.DoAsync<ConditionalResult>(
            new Conditional([condition], [put, read with { KeysOnly = true }], [read]));
        var entry = ((ScanResult)result.Results[^1]).Entries.SingleOrDefault();
        var previous = result.Succeeded ? cas.Expected : entry?.Value;
        var lease = result.Succeeded ? LeaseText.Show(entry!.Lease) : null;
        call.Done(result.Succeeded ? $"ok, lease {lease}" : NotWritten(previous), json =>
        {
            json.WriteKey("key", cas.Key);
            JsonLine.WriteValue(json, "previous", previous);
            json.WriteBoolean("swapped", result.Succeeded);
            json.WriteString("lease", lease);
        });
        return result.Succeeded ? ExitStatus.Good : ExitStatus.Failed;
    }

    private static Subcommand Add(CliContext context)
    {
        var key = Inputs.Key();
        var amount = Inputs.Read<long>(
            "AMOUNT", "the number to add, 1 by default; a negative one subtracts", "a signed 64-bit integer",
            static (text, out number) =>
                long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number));
        amount.Arity = ArgumentArity.ZeroOrOne;
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "add", HelpGroup.Store, "Add to the number in a key, and print the sum", "paxi add visits 1")
        {
            Notes = ["An absent key counts as 0. The key keeps its lease and its time to live.", Outcomes],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        subcommand.Add(amount);
        common.AddTo(subcommand);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) =>
        {
            var hasAmount = parsed.GetResult(amount) is { Tokens.Count: > 0 };
            var add = new Add(parsed.GetRequiredValue(key), hasAmount ? parsed.GetValue(amount) : 1);
            return StoreCall.RunAsync(context, common, parsed, cluster, call => AddAsync(call, add), cancellation);
        });
        return subcommand;
    }

    private static async Task<int> AddAsync(StoreCall call, Add add)
    {
        // The sum is text, like any value. Many JSON parsers would round a number above 2^53.
        var sum = (await call.DoAsync<AddResult>(add)).Value.ToString(CultureInfo.InvariantCulture);
        return call.Done(sum, json =>
        {
            json.WriteKey("key", add.Key);
            json.WriteString("sum", sum);
        });
    }

    private static string NotWritten(ReadOnlyMemory<byte>? found) => found is { } bytes
        ? $"not written: the key holds {ValueText.Show(bytes.Span, 200)}"
        : "not written: the key is absent";

    private static async Task PrintValueAsync(
        CliContext context, ReadOnlyMemory<byte>? value, string? file, bool json, CancellationToken cancellation)
    {
        if (value is not { } bytes)
        {
            if (!json)
            {
                context.Error.WriteLine("absent");
            }
        }
        else if (file is not null && Files.IsStandardOutput(file))
        {
            await context.Bytes.WriteAsync(json ? ReadOnlyMemory<byte>.Empty : bytes, cancellation);
            await context.Bytes.FlushAsync(cancellation);
        }
        else if (file is not null)
        {
            await Files.WriteAsync(file, bytes, FileReaders.PreviousOrOwner, "--file", cancellation);
        }
        else if (!json && context.Terminal)
        {
            context.Out.WriteLine(ValueText.Show(bytes.Span));
        }
        else if (!json)
        {
            await context.Bytes.WriteAsync(bytes, cancellation);
            context.Out.WriteLine();
        }
    }

    private static async Task<ReadOnlyMemory<byte>> ReadValueAsync(
        CliContext context, string? text, string? file, CancellationToken cancellation)
    {
        switch (text, file)
        {
            case (null, null):
                throw new UsageException("VALUE is missing: the value as text, - for standard input, or --file F");
            case (not null, not null):
                throw new UsageException("VALUE and --file cannot be used together");
            case ("-", _):
                return await Files.ReadAsync(
                    context.InputFor("-"), "standard input", KeyValueStore.MaxLargeValueBytes, cancellation);
            case (null, not null):
                context.CheckInput(file);
                return await Files.ReadAsync(file, "--file", KeyValueStore.MaxLargeValueBytes, cancellation);
            default:
                var bytes = Encoding.UTF8.GetBytes(text!);
                CheckSize(bytes.Length, "VALUE");
                return bytes;
        }
    }

    private static void CheckSize(int bytes, string name)
    {
        if (bytes > KeyValueStore.MaxLargeValueBytes)
        {
            throw new UsageException(string.Create(
                CultureInfo.InvariantCulture,
                $"{name} must be at most {KeyValueStore.MaxLargeValueBytes} bytes; this one has {bytes}"));
        }
    }
}
