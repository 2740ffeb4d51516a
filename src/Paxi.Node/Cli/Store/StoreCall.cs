using System.CommandLine;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// One run of a subcommand that needs revisions or leases: its client, and the reporting of its outcome.
/// </summary>
internal sealed class StoreCall
{
    private readonly CliContext _context;
    private readonly string _subcommand;
    private readonly CancellationToken _cancellation;
    private IPaxiClient? _client;

    private StoreCall(
        CliContext context, string subcommand, bool isJson, TimeSpan? timeout, CancellationToken cancellation) =>
        (_context, _subcommand, IsJson, Timeout, _cancellation) = (context, subcommand, isJson, timeout, cancellation);

    public IPaxiClient Client => _client!;

    public bool IsJson { get; }

    public TimeSpan? Timeout { get; }

    /// <summary>Whether the last command was a write. An unanswered read has no effect to be unsure of.</summary>
    private bool Writes { get; set; }

    /// <summary>A call without a <see cref="Client"/>, which only reports its outcome.</summary>
    public static StoreCall Create(
        CliContext context, CommonOptions common, ParseResult parsed, CancellationToken cancellation) =>
        new(context, parsed.CommandResult.Command.Name, common.IsJson(parsed), common.TimeoutOf(parsed), cancellation);

    /// <summary>
    /// Connects and runs <paramref name="action"/>. An unsuccessful command ends it with an error line and its exit
    /// status.
    /// </summary>
    public static async Task<int> RunAsync(
        CliContext context, CommonOptions common, ParseResult parsed, IClusterAccess cluster,
        Func<StoreCall, Task<int>> action,
        CancellationToken cancellation)
    {
        var call = Create(context, common, parsed, cancellation);
        try
        {
            call._client = await cluster.ConnectAsync(common.FirstOf(parsed, cluster), cancellation);
            return await action(call);
        }
        catch (PaxiException fault)
        {
            return call.NotDone(fault.Reply);
        }
    }

    public static void WriteOutcome(Utf8JsonWriter json, Outcome outcome, string? error)
    {
        json.WriteString(
            "outcome", outcome switch { Outcome.Done => "done", Outcome.Failed => "failed", _ => "unknown" });
        json.WriteString("error", error);
    }

    /// <summary>Writes all fields of the entry except its key.</summary>
    public static void WriteEntry(Utf8JsonWriter json, StoreEntry entry, bool hasValue = true)
    {
        if (hasValue)
        {
            JsonLine.WriteValue(json, "value", entry.Value);
        }

        // A key without revisions shows 0, as it is stored. No command takes these numbers as a condition.
        json.WriteNumber("create_revision", Math.Max(entry.CreateRevision, 0));
        json.WriteNumber("mod_revision", Math.Max(entry.ModRevision, 0));
        json.WriteNumber("version", entry.Version);
        json.WriteString("lease", entry.Lease == 0 ? null : LeaseText.Show(entry.Lease));
    }

    /// <exception cref="PaxiException">The command did not succeed.</exception>
    public async Task<T> DoAsync<T>(StoreCommand command)
        where T : StoreResult
    {
        Writes = !KeyValueCodec.IsReadOnly(command);
        var reply = await Client.SendAsync(
            command with { Timeout = Timeout, Mode = command.Mode ?? ReadMode.Log }, _cancellation);
        return reply.Outcome switch
        {
            Outcome.Done => (T)reply.Store!,
            Outcome.Failed => throw new PaxiFailedException(reply),
            _ => throw new PaxiUnknownOutcomeException(reply),
        };
    }

    /// <summary>Reads one page, also where the protocol has no total order.</summary>
    /// <exception cref="PaxiException">The scan did not succeed.</exception>
    public async Task<ScanResult> ScanAsync(Scan scan)
    {
        Writes = false;
        try
        {
            return await Client.ScanPageAsync(scan with { Timeout = Timeout }, _cancellation);
        }
        catch (OperationCanceledException cancelled) when (cancelled.InnerException is PaxiException fault)
        {
            throw fault;
        }
    }

    /// <summary>Sends a plain command; the caller reports its outcome.</summary>
    public Task<Reply> SendAsync(KeyCommand command) =>
        Client.SendAsync(command with { Timeout = Timeout }, _cancellation);

    /// <summary>Deletes a range where the protocol has no total order; the caller reports the outcome.</summary>
    public Task<RangeDeletion> DeleteKeyByKeyAsync(KeyRange range, Action<long> onPage) =>
        new KeyByKeyDelete(StoreClient.Of(Client), range) { Timeout = Timeout, OnPage = onPage }
            .RunAsync(_cancellation);

    /// <summary>Prints the text, or with <c>--json</c> the object.</summary>
    /// <param name="text">Null for none.</param>
    public int Done(string? text, Action<Utf8JsonWriter> members)
    {
        if (IsJson)
        {
            PrintJson(Outcome.Done, null, members);
        }
        else if (text is not null)
        {
            _context.Out.WriteLine(text);
        }

        return ExitStatus.Good;
    }

    /// <summary>As <see cref="Done"/>, but on standard error if standard output carries the keys.</summary>
    public int Saved(string text, bool isOutputTaken, Action<Utf8JsonWriter> members)
    {
        if (!isOutputTaken)
        {
            return Done(text, members);
        }

        _context.Error.WriteLine(text);
        return ExitStatus.Good;
    }

    /// <summary>The reply's error, with a remedy if the protocol has no total order. An export adds its own.</summary>
    public string? Why(Reply reply) => (reply.Store, _subcommand) switch
    {
        // The replica's text recommends a method of the .NET client.
        (StoreRefusal { Fault: StoreFault.NoOrder }, "lease") =>
            "this protocol has no total order, so it has no store-wide leases; in a per-object protocol, such as "
            + "wpaxos, use paxi put --ttl S KEY VALUE, and then paxi lease renew ID --key KEY",
        (StoreRefusal { Fault: StoreFault.NoOrder }, not "export") =>
            $"{reply.Error}; try paxi up --algorithm paxos --data data-paxos",
        _ => reply.Error,
    };

    public int NotDone(Reply reply)
    {
        var hasFailed = reply.Outcome == Outcome.Failed;
        var status = NotDone(reply.Outcome,
            hasFailed ? "failed, without effect" : Writes ? "unknown whether it took effect" : "not answered",
            Why(reply), json => json.WriteString("failure", FailureNames.Of(reply.FailureKind)));
        var changesNothing = hasFailed || _subcommand == "get";
        return _cancellation.IsCancellationRequested && changesNothing ? ExitStatus.Interrupted : status;
    }

    /// <param name="what">A short description of the consequence.</param>
    /// <param name="error">The reason, which may contain a key.</param>
    public int NotDone(Outcome outcome, string what, string? error, Action<Utf8JsonWriter>? members = null)
    {
        _context.Error.WriteLine($"{_context.NameOf(_subcommand)}: {what}: {ValueText.Escape(error ?? "")}");
        if (IsJson)
        {
            PrintJson(outcome, error, members);
        }

        return outcome == Outcome.Failed ? ExitStatus.Failed : ExitStatus.Undecided;
    }

    /// <summary>
    /// Reports a subcommand with many writes that stopped midway. If it was interrupted, it counts as having changed
    /// nothing only if no write succeeded.
    /// </summary>
    /// <param name="outcome">The outcome of the last writes.</param>
    /// <param name="all">A description of how many writes were intended.</param>
    public int Stopped(Outcome outcome, long written, string all, string? error, Action<Utf8JsonWriter> members)
    {
        var status = NotDone(outcome,
            $"stopped after {(outcome == Outcome.Failed ? "" : "at least ")}{written} of {all}", error, members);
        return !_cancellation.IsCancellationRequested ? status
            : outcome == Outcome.Failed && written == 0 ? ExitStatus.Interrupted : ExitStatus.Undecided;
    }

    private void PrintJson(Outcome outcome, string? error, Action<Utf8JsonWriter>? members) =>
        JsonLine.Print(_context.Out, json =>
        {
            WriteOutcome(json, outcome, error);
            members?.Invoke(json);
        });
}
