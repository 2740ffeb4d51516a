using System.Buffers;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Clients;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.VersionedApi;

/// <summary>The inputs and permissions of a request. An invalid input throws <see cref="ApiException"/>.</summary>
/// <param name="caller">Null if access control is off.</param>
internal sealed class ApiRequest(HttpContext context, RestPath path, ApiRoute route, Caller? caller, EntryLimits limits)
{
    private const int MaxBlankBytes = 16;

    public HttpContext Context => context;

    public CancellationToken Aborted => context.RequestAborted;

    public EntryLimits Limits => limits;

    /// <summary>Empty if access control is off.</summary>
    public string UserName => caller?.Name ?? "";

    /// <summary>Keeps the caller from renewing or revoking a lease that has keys of other users.</summary>
    public RangeSet? LeaseScope => caller is null ? null : new CommandAccess(caller).WriteScope;

    public string Key() => CheckKey(route.ArgumentOf(path.Segment));

    public string Prefix() => route.ArgumentOf(path.Segment) is { Length: > 0 } prefix ? CheckKey(prefix) : "";

    public string CheckKey(string key) =>
        KeyEncoding.GetByteCount(key) is var bytes && (bytes == 0 || bytes > limits.KeyBytes)
            ? throw ApiException.Invalid(limits.KeyError(bytes))
        : !limits.IsExtended && KeyEncoding.IsBinary(key)
            ? throw ApiException.Invalid("the protocol has no total order, so a key must be UTF-8")
        : key;

    /// <summary>Refuses what the route would ignore, because a misspelled option must not change a write.</summary>
    public void CheckOptions()
    {
        var seen = new HashSet<string>();
        foreach (var part in path.Query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var name = part.Split('=', 2)[0];
            if (!route.Query.Contains(name))
            {
                throw ApiException.Invalid($"{route.Method} {route.Template} has no parameter '{name}'; "
                    + $"it accepts {string.Join(", ", route.Query.DefaultIfEmpty("none"))}");
            }

            if (!seen.Add(name) || path.Parameter(name) is null)
            {
                throw ApiException.Invalid($"the parameter {name} needs exactly one percent-encoded value");
            }
        }

        if (!Answers.IsGetOrHead(route.Method) && Array.Find(
            ApiRoute.WriteModifiers, name => Header(name) is not null && !route.Headers.Contains(name)) is { } header)
        {
            throw ApiException.Invalid($"{route.Method} {route.Template} does not support the header {header}");
        }
    }

    /// <summary>Refuses a body that the route would ignore.</summary>
    public async ValueTask CheckUnusedBodyAsync()
    {
        if (route.HasBody || context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true)
        {
            return;
        }

        ConnectionMemory.Of(context)?.BeginBody();
        var body = (await context.Request.BodyReader.ReadAtLeastAsync(MaxBlankBytes + 1, Aborted)).Buffer;
        var isBlank = body.Length <= MaxBlankBytes && IsBlank(body.ToArray());
        context.Request.BodyReader.AdvanceTo(body.End);
        ConnectionMemory.Of(context)?.EndBody();
        if (!isBlank)
        {
            throw ApiException.Invalid($"{route.Method} {route.Template} takes no request body; send it without one");
        }
    }

    /// <summary>Whether the body is empty, or is what a JSON client sends in place of no body.</summary>
    public static bool IsBlank(ReadOnlySpan<byte> body) => body.Trim(" \t\r\n"u8) is var text
        && (text.IsEmpty || text.SequenceEqual("{}"u8) || text.SequenceEqual("null"u8) || text.SequenceEqual("\"\""u8));

    public string? Header(string name) =>
        context.Request.Headers.TryGetValue(name, out var values) ? values.ToString() : null;

    public string? Parameter(string name) => path.Parameter(name);

    public bool Flag(string name, bool byDefault = false) => Parameter(name) is not { } text ? byDefault
        : bool.TryParse(text, out var flag) ? flag
        : throw ApiException.Invalid($"{name} must be true or false");

    public long? Number(string name) => Parameter(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw ApiException.Invalid($"{name} must be a whole number of 0 or more");

    public LockHandle? Handle() => Header(HandleText.Header) is { } text ? HandleText.Parse(text) : null;

    public static TimeSpan? TimeToLive(string? text) => text is null ? null
        : Durations.TryTimeToLive(text, out var time) ? time
        : throw ApiException.Invalid($"ttl must be {Durations.TimeToLive}");

    public bool May(Command command) => DenialOf(command) is null;

    public void Authorize(Command command)
    {
        if (DenialOf(command) is { } denial)
        {
            throw ApiException.Denied(denial);
        }
    }

    public void AuthorizeReadAndWrite(KeyRange range) => Authorize(new DeleteRange(range) { WantsPrevious = true });

    /// <summary>Returns null after it has answered that the body is too large.</summary>
    public ValueTask<byte[]?> ReadBodyAsync(int limit, string what) =>
        KeyValueEndpoint.ReadBodyAsync(context, limit, what);

    /// <summary>Waits for memory if the last response to this path and query was large.</summary>
    public ValueTask ExpectResultAsync(Command command, int unknownBytes = 0) =>
        ConnectionMemory.ExpectResultAsync(context, path.Segment + path.Query, command, unknownBytes);

    /// <summary>Answers with an error that is an ordinary result, such as an absent key.</summary>
    public Task RefuseAsync(int status, string detail) => Answers.TextAsync(context, status, detail);

    private Denial? DenialOf(Command command) => caller is null ? null : new CommandAccess(caller).Check(command);
}
