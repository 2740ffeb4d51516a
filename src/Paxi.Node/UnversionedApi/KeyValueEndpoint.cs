using System.Buffers;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Serves <c>GET HEAD PUT POST DELETE /key</c> and <c>POST /</c> like the original Paxi framework. The headers
/// <c>Id</c> and <c>Cid</c> are only echoed, because that framework's client reuses them for different commands.
/// Exactly-once execution relies on the session of this node's client instead.
/// </summary>
/// <param name="send">Sends a command through this node's client.</param>
/// <param name="readMode">The default read mode. A request can override it, as in <c>GET /key?read=any</c>.</param>
/// <param name="hasSlots">Whether the protocol gives a command a slot and a ballot for the answer to name.</param>
internal sealed class KeyValueEndpoint(SendCommand send, ReadMode readMode, bool hasSlots)
{
    /// <summary>The caller whose commands must be checked; null if it may read and write all keys.</summary>
    private (Caller Caller, AccessGuard Guard)? _limited;

    /// <summary>The read modes that the protocol has.</summary>
    public IReadOnlyList<ReadMode> Offered { get; init; } = Enum.GetValues<ReadMode>();

    /// <summary>The longest key and value that the protocol accepts.</summary>
    public EntryLimits Limits { get; init; } = EntryLimits.Base;

    /// <summary>The size limit of a JSON write: the largest value in base64, and the other fields.</summary>
    private int MaxJsonBytes => ((Limits.ValueBytes + 2) / 3 * 4) + MaxJsonReadBytes;

    /// <summary>The size limit of a JSON read: a fully escaped key, and the other fields.</summary>
    private int MaxJsonReadBytes => (6 * Limits.KeyBytes) + 10_240;

    /// <summary>Returns an endpoint that checks each command, for a caller with limited permissions.</summary>
    public KeyValueEndpoint For(Caller caller, AccessGuard guard) => new(send, readMode, hasSlots)
    {
        _limited = (caller, guard),
        Offered = Offered,
        Limits = Limits,
    };

    public Task HandleAsync(HttpContext context, RestPath path)
    {
        var key = path.Segment;
        if (!IsValidKey(key))
        {
            return RefuseKeyAsync(context, key);
        }

        var method = context.Request.Method;
        if (Answers.IsGetOrHead(method))
        {
            return ReadAsync(context, key, path.Parameter("read"));
        }

        if (HttpMethods.IsPut(method) || HttpMethods.IsPost(method))
        {
            return WriteAsync(context, key);
        }

        if (HttpMethods.IsDelete(method))
        {
            return AnswerAsync(context, new Delete(key), CallerIds.Of(context.Request.Headers));
        }

        context.Response.Headers.Allow = "GET, HEAD, PUT, POST, DELETE";
        return Answers.TextAsync(
            context, StatusCodes.Status405MethodNotAllowed, $"{method} is not supported; use GET, PUT, POST or DELETE");
    }

    /// <summary><c>{"Key":…,"Value":base64 or null,"ClientID":…,"CommandID":…}</c>; without a value it reads.</summary>
    public async Task PostJsonAsync(HttpContext context)
    {
        var readsOnly = _limited?.Caller.PermissionsOnAnyKey.HasFlag(Permissions.Write) == false;
        var (limit, what) = readsOnly ? (MaxJsonReadBytes,
            "without the permission write, the body") : (MaxJsonBytes, "the body");
        if (await ReadBodyAsync(context, limit, what) is not { } body)
        {
            return;
        }

        if (!JsonCommand.TryParse(body, CallerIds.Of(context.Request.Headers), out var command, out var caller))
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                "the body must be JSON: {\"Key\":key,\"Value\":base64 or null,\"ClientID\":\"zone.node\",\"CommandID\":number}"
                + (body.Length == 0 ? "; or ask for /KEY, /status, /health or /metrics, or open / in a browser" : ""));
        }
        else if (!IsValidKey(command.Key))
        {
            await RefuseKeyAsync(context, command.Key);
        }
        else if (command is Set set && set.Value.Length > Limits.ValueBytes)
        {
            await RefuseLengthAsync(context, "a value", Limits.ValueBytes, set.Value.Length);
        }
        else
        {
            await AnswerAsync(context, command, caller);
        }
    }

    private Denial? Check(Command command) => _limited is var (user, _) ? new CommandAccess(user).Check(command) : null;

    /// <summary>Skips counting the bytes of a key that is too short to exceed the limit.</summary>
    private bool IsValidKey(string key) =>
        key.Length > 0 && (key.Length <= Limits.KeyBytes / 3 || KeyEncoding.GetByteCount(key) <= Limits.KeyBytes)
        && (Limits.IsExtended || !KeyEncoding.IsBinary(key));

    private Task RefuseKeyAsync(HttpContext context, string key) =>
        Answers.TextAsync(context, StatusCodes.Status400BadRequest, !Limits.IsExtended && KeyEncoding.IsBinary(key)
            ? "the protocol has no total order, so a key must be UTF-8"
            : Limits.KeyError(KeyEncoding.GetByteCount(key)));

    private static Task RefuseLengthAsync(HttpContext context, string what, int limit, long? length) => Answers.TextAsync(
        context, StatusCodes.Status413PayloadTooLarge, $"{what} has at most {limit} bytes{(length is null ? "" : $"; this one has {length}")}");

    private Task ReadAsync(HttpContext context, string key, string? mode)
    {
        var get = new Get(key);
        if (mode is null)
        {
            return AnswerAsync(context, get, CallerIds.Of(context.Request.Headers), readMode);
        }

        if (Enum.TryParse<ReadMode>(mode, ignoreCase: true, out var wanted) && Offered.Contains(wanted) && !char.IsAsciiDigit(mode[0]))
        {
            return AnswerAsync(context, get with { Mode = wanted }, CallerIds.Of(context.Request.Headers), wanted);
        }

        var names = ValueText.OneOf([.. Offered.Select(static offered => offered.ToString().ToLowerInvariant())]);
        return Answers.TextAsync(context, StatusCodes.Status400BadRequest, $"read must be {names}");
    }

    private async Task WriteAsync(HttpContext context, string key)
    {
        if (await ReadBodyAsync(context, Limits.ValueBytes, "a value") is { } value)
        {
            await AnswerAsync(context, new Set(key, value), CallerIds.Of(context.Request.Headers));
        }
    }

    private async Task AnswerAsync(HttpContext context, KeyCommand command, CallerIds caller, ReadMode? read = null)
    {
        // The answer to a write has the previous value, which is a read.
        var mayRead = _limited is null || Check(new Get(command.Key)) is null;
        if (SiblingHeaders.Apply(command, context.Request.Headers) is not { } meant)
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest, SiblingHeaders.Usage);
            return;
        }

        if (KeyWriteOptions.Apply(ref meant, context.Request, mayRead) is { } error)
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest, error);
            return;
        }

        if (Check(meant) is { } denial && _limited is var (user, guard))
        {
            await guard.DenyAsync(context, user, denial);
            return;
        }

        await ConnectionMemory.ExpectResultAsync(context, command.Key, read == ReadMode.Any ? null : command);
        using var traced = TraceHeaders.Continue(context.Request.Headers);
        var reply = await send(meant, context.RequestAborted);
        reply = mayRead ? KeyWriteOptions.WithPrevious(reply) : reply with { Value = null, Siblings = null };
        var headers = context.Response.Headers;
        headers["Id"] = caller.Id;
        headers["Cid"] = caller.Cid;
        switch (reply.Outcome)
        {
            case Outcome.Done when reply.Siblings is { } siblings:
                await SiblingHeaders.AnswerAsync(context, siblings);
                break;
            case Outcome.Done when KeyWriteOptions.IsUnmet(meant, reply):
                await Answers.TextAsync(
                    context, StatusCodes.Status412PreconditionFailed, "not written: the key exists");
                break;
            case Outcome.Done:
                if (hasSlots)
                {
                    headers["Slot"] = Answers.Number(reply.Slot);
                    headers["Ballot"] = reply.Ballot.ToString();
                    headers["Execute"] = Answers.Number(reply.Executed);
                }

                if (read == ReadMode.Quorum)
                {
                    // The original Paxi client polls again if this is true. Here the replicas have already waited.
                    headers["Inprogress"] = "false";
                }

                context.Response.ContentType = Answers.PlainText;
                var value = reply.Value.GetValueOrDefault();
                if (value.IsEmpty)
                {
                    // The body is empty in all three cases, so a header distinguishes them.
                    headers["Paxi-Value"] = !reply.IsValueKnown || !mayRead ? "unknown"
                        : reply.Value is null ? "absent"
                        : "empty";
                }

                await ResponseBody.SendAsync(context, value, command is Get ? null : OmitPreviousAsync);
                break;
            case Outcome.Failed:
                headers["Outcome"] = "failed";
                headers["Paxi-Failure"] = FailureNames.Of(reply.FailureKind);
                var isCallers = meant is SiblingCommand
                    ? reply.FailureKind == FailureKind.Invalid
                    : reply.Store is StoreRefusal { Fault: StoreFault.TooLarge or StoreFault.NoOrder };
                var code = isCallers ? StatusCodes.Status400BadRequest : StatusCodes.Status500InternalServerError;
                await Answers.TextAsync(context, code, $"not done, without effect: {reply.Error}");
                break;
            default:
                headers["Outcome"] = "unknown";
                headers["Paxi-Failure"] = FailureNames.Of(reply.FailureKind);
                var what = command is Get ? "not answered" : "unknown whether it took effect or will";
                await Answers.TextAsync(context, StatusCodes.Status500InternalServerError, $"{what}: {reply.Error}");
                break;
        }
    }

    /// <summary>The write has taken effect, so it succeeds even without room for the previous value.</summary>
    private static Task OmitPreviousAsync(HttpContext context)
    {
        (context.Response.ContentLength, context.Response.Headers["Paxi-Value"]) = (0, "unknown");
        return Task.CompletedTask;
    }

    /// <summary>The whole body, or null after an answer of 413.</summary>
    /// <exception cref="OverloadedException">The memory budget has no room for it.</exception>
    public static async ValueTask<byte[]?> ReadBodyAsync(HttpContext context, int limit, string what)
    {
        if (context.Request.ContentLength is { } announced && announced > limit)
        {
            await RefuseLengthAsync(context, what, limit, announced);
            return null;
        }

        var (reader, memory) = (context.Request.BodyReader, ConnectionMemory.Of(context));
        var (length, received) = (context.Request.ContentLength, 0L);
        memory?.BeginBody();
        while (true)
        {
            if (memory is not null && (length ?? received) > ConnectionMemory.UncountedBytes)
            {
                await memory.ReserveBodyAsync(length ?? limit, context.RequestAborted);
            }

            var read = await reader.ReadAsync(context.RequestAborted);
            received = read.Buffer.Length;
            if (received > limit)
            {
                reader.AdvanceTo(read.Buffer.End);
                await RefuseLengthAsync(context, what, limit, null);
                return null;
            }

            if (read.IsCompleted)
            {
                var body = read.Buffer.ToArray();
                reader.AdvanceTo(read.Buffer.End);
                memory?.EndBody();
                return body;
            }

            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }
}

/// <summary>The client ID and command ID that a request supplies, and that its response echoes.</summary>
/// <param name="Id">Empty when there was none, or one that no header can hold.</param>
/// <param name="Cid">A decimal number; 0 when there was none.</param>
internal readonly record struct CallerIds(string Id, string Cid)
{
    private const int MaxIdLength = 64;

    public static CallerIds Of(IHeaderDictionary headers) => new(Printable(headers["Id"].ToString()), Number(headers["Cid"].ToString()));

    public static string Printable(string id) =>
        id.Length <= MaxIdLength && !id.AsSpan().ContainsAnyExceptInRange(' ', '~') ? id : "";

    private static string Number(string cid) => cid.Length > 0 && long.TryParse(cid, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        ? Answers.Number(number)
        : "0";
}
