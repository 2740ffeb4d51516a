using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.UnversionedApi;

/// <summary>The precondition <c>If-None-Match: *</c> and the parameter <c>ttl</c> of a write.</summary>
internal static class KeyWriteOptions
{
    private const string Supported = "the only precondition is If-None-Match: * on PUT and POST";

    /// <summary>The preconditions of etcd's v2 API.</summary>
    private static readonly string[] s_preconditions = ["prevExist", "prevValue", "prevIndex"];

    /// <summary>Applies the options to a write. A read stays as it is, because caches send preconditions.</summary>
    /// <param name="wantsPrevious">Whether the caller may see the previous value.</param>
    /// <returns>Null, or why the request is refused.</returns>
    public static string? Apply(ref Command command, HttpRequest request, bool wantsPrevious)
    {
        if (command is Get or GetSiblings)
        {
            return null;
        }

        var query = request.QueryString.HasValue ? request.Query : QueryCollection.Empty;
        var (noneMatch, ttl) = (request.Headers.IfNoneMatch, query["ttl"]);
        var unsupported = request.Headers.IfMatch.Count > 0 ? HeaderNames.IfMatch
            : request.Headers.IfUnmodifiedSince.Count > 0 ? HeaderNames.IfUnmodifiedSince
            : noneMatch.Count > 0 && (noneMatch != "*" || command is not Set) ? $"this {HeaderNames.IfNoneMatch}"
            : query.Count > 0 ? Array.Find(s_preconditions, query.ContainsKey)
            : null;
        if (unsupported is not null)
        {
            return $"{unsupported} is not supported; {Supported}";
        }

        if (command is not Set set)
        {
            return command is SetAfter && ttl.Count > 0 ? "ttl cannot be combined with Paxi-Context" : null;
        }

        if (ttl.Count == 0)
        {
            command = noneMatch.Count == 0 ? set : new CompareAndSet(set.Key, null, set.Value);
            return null;
        }

        if (!Durations.TryTimeToLive(ttl.ToString(), out var time))
        {
            return $"ttl must be {Durations.TimeToLive}";
        }

        var put = new Put(set.Key, set.Value) { TimeToLive = time, WantsPrevious = wantsPrevious };
        command = noneMatch.Count == 0 ? put : new Conditional([Condition.Absent(set.Key)], [put], []);
        return null;
    }

    /// <summary>Whether a command that was executed wrote nothing, because its key exists.</summary>
    public static bool IsUnmet(Command command, Reply reply) =>
        command is CompareAndSet ? !reply.Swapped : reply.Store is ConditionalResult { Succeeded: false };

    /// <summary>Gives the reply to a put the previous value, as a plain write has it.</summary>
    public static Reply WithPrevious(Reply reply) =>
        reply.Store is PutResult { Previous: { } entry } ? reply with { Value = entry.Value } : reply;
}
