using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.StateMachines;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

/// <summary>
/// <c>/_paxi/keys</c>: lists this replica's key names for a backup (<see cref="KeysQuery"/>). With <c>?of=1.1,1.2</c>,
/// it only answers whether the lists of those replicas cover all keys (200) or not (409).
/// <code>
/// body := (length u16, key){in the order of their bytes, each once}, 0 u16
/// </code>
/// </summary>
internal sealed class KeysEndpoint(ReplicaAccess access)
{
    public const string Path = "_paxi/keys";
    public const string ReplicaHeader = "Paxi-Replica";

    /// <summary>See <see cref="KeyListing.QuorumsOf"/>.</summary>
    public const string QuorumsHeader = "Paxi-Quorums";

    public static readonly TimeSpan RequestTimeout = KeyListing.Timeout;

    private const int FlushBytes = 256 << 10;

    /// <summary>The page size, about a million short keys. It is large because each page scans all keys.</summary>
    public long PageBytes { get; init; } = 64 << 20;

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
        }
        else if (path.Parameter("of") is { } replicaIds)
        {
            await CheckQuorumAsync(context, replicaIds);
        }
        else if (await KeyListing.Turn.WaitAsync(RequestTimeout, context.RequestAborted))
        {
            try
            {
                await ListAsync(context);
            }
            finally
            {
                KeyListing.Turn.Release();
            }
        }
        else
        {
            await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, KeyListing.Busy);
        }
    }

    private async Task CheckQuorumAsync(HttpContext context, string replicaIds)
    {
        var ids = new List<ReplicaId>();
        foreach (var word in replicaIds.Split(','))
        {
            if (!ReplicaId.TryParse(word, out var id))
            {
                await Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                    $"use /{Path}?of=ID,ID with IDs of the form zone.node");
                return;
            }

            ids.Add(id);
        }

        if (await AskAsync(context, wantsKeys: false) is { } query)
        {
            await (KeyListing.WhyNotEnough(query, ids, access.Algorithm) is { } missing
                ? Answers.TextAsync(context, StatusCodes.Status409Conflict, missing)
                : Answers.TextAsync(context, StatusCodes.Status200OK, "enough"));
        }
    }

    private async Task ListAsync(HttpContext context)
    {
        if (await AskAsync(context, wantsKeys: true) is not { } query)
        {
            return;
        }

        context.Response.ContentType = "application/octet-stream";
        await WritePageAsync(context, query);
        while (query.Next is { } next)
        {
            var quorums = query.Epoch!.QuorumsNumber;
            query = await AskAsync(wantsKeys: true, next, context.RequestAborted);
            if (query.Refusal is not null || query.Epoch?.QuorumsNumber != quorums)
            {
                // The status code is already sent. The reader discards a truncated body and retries.
                context.Abort();
                return;
            }

            await WritePageAsync(context, query);
        }

        Write(context.Response.BodyWriter, default);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    private async Task WritePageAsync(HttpContext context, KeysQuery page)
    {
        var hasBinaryKeys = KnownProtocols.Named(access.Algorithm) is { Promises.OneLog: true };
        var (body, unflushed) = (context.Response.BodyWriter, 0);
        foreach (var key in KeyListing.Sorted(page, hasBinaryKeys))
        {
            unflushed += Write(body, key);
            if (unflushed >= FlushBytes)
            {
                unflushed = 0;
                await body.FlushAsync(context.RequestAborted);
            }
        }

        page.Keys.Clear();
        await body.FlushAsync(context.RequestAborted);
    }

    private static int Write(PipeWriter body, ObjectKey key)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(body.GetSpan(sizeof(ushort)), (ushort)key.Length);
        body.Advance(sizeof(ushort));
        body.Write(key.Span);
        return sizeof(ushort) + key.Length;
    }

    /// <returns>Null if an error response has been sent.</returns>
    private async Task<KeysQuery?> AskAsync(HttpContext context, bool wantsKeys)
    {
        var query = await AskAsync(wantsKeys, from: default, context.RequestAborted);
        if (query is { Refusal: null, Epoch: { } epoch })
        {
            context.Response.Headers[ReplicaHeader] = access.Self.ToString();
            context.Response.Headers[QuorumsHeader] = KeyListing.QuorumsOf(epoch);
            return query;
        }

        await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, query.Refusal!);
        return null;
    }

    private async Task<KeysQuery> AskAsync(bool wantsKeys, ObjectKey from, CancellationToken cancellation)
    {
        try
        {
            return await access.Replica.AskRolesAsync(
                () => new KeysQuery(wantsKeys) { From = from, MaxBytes = PageBytes }, RequestTimeout, cancellation);
        }
        catch (AskTimeoutException)
        {
            // A role may still be using the original query, so this returns a new one.
            var refused = new KeysQuery(wantsKeys: false);
            refused.Refuse(ReplicaAdmin.NoAnswer);
            return refused;
        }
    }
}
