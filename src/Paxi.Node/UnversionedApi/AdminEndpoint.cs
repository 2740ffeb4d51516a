using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// The routes for experiments: <c>/history</c>, <c>/crash</c> and <c>/drop</c> as in the original Paxi framework, and
/// <c>/slow</c>, <c>/flaky</c> and <c>/partition</c>. Fault injection needs <c>paxi.admin = on</c>.
/// </summary>
/// <param name="send">Sends a command to this replica only, so that the replicas' histories can be compared.</param>
internal sealed class AdminEndpoint(ReplicaAccess access, SendCommand send)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Leaves the + of base64 unescaped, which is safe in JSON and matches the original Paxi.</summary>
    private static readonly JsonSerializerOptions AsInPaxi = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The response to a fault if the replica is another one that does not take it; otherwise null.</summary>
    public AdminResponse? Refusal { get; init; }

    /// <summary>The replicas that were known at the start, and those that have joined since.</summary>
    private IEnumerable<ReplicaId> Members => access.Members.Union(access.Epoch()?.Members ?? []);

    public static bool Serves(string segment) => segment is "history" or "crash" or "drop" or "slow" or "flaky" or "partition";

    /// <summary>Whether the request injects or ends a fault.</summary>
    public static bool Changes(RestPath path) => Serves(path.Segment) && path.Segment != "history";

    public Task HandleAsync(HttpContext context, RestPath path) =>
        path.Segment == "history" && Answers.IsGetOrHead(context.Request.Method)
            ? HistoryAsync(context, path)
            : AdminResponse.SendAsync(context, path, Changes(path), () => InjectAsync(path, context.RequestAborted),
                silence: $"{ReplicaAdmin.NoAnswer}; the fault may or may not be active");

    private async Task<AdminResponse> InjectAsync(RestPath path, CancellationToken cancellation)
    {
        if (!access.Admin)
        {
            return AdminResponse.Forbidden("fault injection is disabled here; set paxi.admin = on to allow it");
        }

        if (Refusal is not null)
        {
            return Refusal;
        }

        if (!TryParse(path, out var faults, out var error))
        {
            return AdminResponse.Invalid(error);
        }

        foreach (var fault in faults)
        {
            await new ReplicaAdmin(access.Replica, RequestTimeout, cancellation).InjectAsync(fault);
        }

        // The body is empty, as in the original Paxi framework.
        return AdminResponse.Empty;
    }

    private async Task HistoryAsync(HttpContext context, RestPath path)
    {
        if (path.Parameter("key") is not { Length: > 0 } key)
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest, "use /history?key=KEY");
            return;
        }

        await ConnectionMemory.ExpectResultAsync(context, key, command: null, ConnectionMemory.UnknownPageBytes);
        var reply = await send(new GetHistory(key) { Mode = ReadMode.Any }, context.RequestAborted);
        if (reply.Outcome != Outcome.Done)
        {
            await Answers.TextAsync(context, StatusCodes.Status500InternalServerError, reply.Error ?? "this replica does not answer");
            return;
        }

        context.Response.Headers["Id"] = access.Self.ToString();
        context.Response.ContentType = "application/json";
        var versions = (reply.Versions ?? []).Select(static version => Convert.ToBase64String(version.Span));
        await ResponseBody.SendAsync(context, JsonSerializer.SerializeToUtf8Bytes(versions, AsInPaxi));
    }

    private bool TryParse(RestPath path, out IReadOnlyList<Fault> faults, out string error)
    {
        if (path.Segment == "partition" && path.Parameter("heal") == "all")
        {
            (faults, error) = ([.. Members.Where(member => member != access.Self).SelectMany(Healing)], "");
            return true;
        }

        faults = [];
        if (!double.TryParse(path.Parameter("t"), NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds) || double.IsNaN(seconds) || Math.Abs(seconds) > 1e6)
        {
            error =
                $"use /{path.Segment}?{Form(path.Segment)}t=SECONDS; with 0 or less, the fault lasts until it is "
                + "replaced";
            return false;
        }

        var time = TimeSpan.FromSeconds(seconds);
        error = "";
        if (path.Segment == "crash")
        {
            faults = [new CrashFault(time)];
            return true;
        }

        if (path.Segment == "partition")
        {
            return TryPartition(path, time, out faults, out error);
        }

        if (!ReplicaId.TryParse(path.Parameter("id"), out var to) || !Members.Contains(to))
        {
            error = $"id must be one of {string.Join(", ", Members)}";
            return false;
        }

        switch (path.Segment)
        {
            case "drop":
                faults = [new DropFault(to, time)];
                return true;
            case "slow" when double.TryParse(path.Parameter("ms"), NumberStyles.Float, CultureInfo.InvariantCulture, out var delay) && delay is >= 0 and <= 3_600_000:
                faults = [new SlowFault(to, TimeSpan.FromMilliseconds(delay), time)];
                return true;
            case "flaky" when double.TryParse(path.Parameter("p"), NumberStyles.Float, CultureInfo.InvariantCulture, out var loss) && loss is >= 0 and <= 1:
                faults = [new FlakyFault(to, loss, time)];
                return true;
            default:
                error = path.Segment == "slow" ? "ms must be 0 to 3600000" : "p must be 0 to 1";
                return false;
        }
    }

    private static string Form(string segment) => segment switch
    {
        "drop" => "id=ID&",
        "slow" => "id=ID&ms=MILLISECONDS&",
        "flaky" => "id=ID&p=PROBABILITY&",
        "partition" => "ids=ID,ID&",
        _ => "",
    };

    /// <summary>A fault replaces the previous one of its kind. A duration of zero would make it permanent.</summary>
    private static Fault[] Healing(ReplicaId peer)
    {
        var instant = TimeSpan.FromTicks(1);
        return
        [
            new DropFault(peer, instant), new SlowFault(peer, TimeSpan.Zero, instant), new FlakyFault(peer, 0, instant),
        ];
    }

    /// <summary>Drops this replica's messages to the other side of the partition that <c>ids</c> defines.</summary>
    private bool TryPartition(RestPath path, TimeSpan time, out IReadOnlyList<Fault> faults, out string error)
    {
        faults = [];
        error = $"ids must be a list of {string.Join(",", Members)}";
        var side = new HashSet<ReplicaId>();
        foreach (var text in (path.Parameter("ids") ?? "").Split(','))
        {
            if (!ReplicaId.TryParse(text, out var id) || !Members.Contains(id))
            {
                return false;
            }

            side.Add(id);
        }

        var here = side.Contains(access.Self);
        faults = [.. Members.Where(member => side.Contains(member) != here).Select(member => new DropFault(member, time))];
        return true;
    }
}
