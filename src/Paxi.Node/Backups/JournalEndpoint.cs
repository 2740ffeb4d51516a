using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Backups;

/// <summary>
/// <c>/_paxi/keys?from=journal</c>: sends this replica's journal as a <see cref="JournalStream"/>, whether or not its
/// roles run. The caller replays it, so the last replica of a cluster needs no memory for a second copy of its state.
/// </summary>
internal sealed class JournalEndpoint(
    ActorSystem system, IActorRef replica, IJournalStore journal, JournalIdentity identity)
{
    public const string Target = $"/{KeysEndpoint.Path}?from=journal";

    /// <summary>The journal's format, its protocol and its settings, separated by spaces.</summary>
    public const string IdentityHeader = "Paxi-Journal";

    /// <summary>1 during a transfer. Only one runs, because a reader keeps RocksDB from deleting files.</summary>
    private int _isSending;

    public static bool Serves(RestPath path) =>
        path.Segment == KeysEndpoint.Path && path.Parameter("from") == "journal";

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
            return;
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            // Kestrel discards the body, so nothing would pace the read of the whole journal.
            return;
        }

        if (Interlocked.Exchange(ref _isSending, 1) == 1)
        {
            await Answers.TextAsync(
                context, StatusCodes.Status503ServiceUnavailable, "another backup is reading its journal; try again");
            return;
        }

        var reader = system.ActorOf(JournalReaderActor.Props(journal));
        try
        {
            context.Response.ContentType = "application/octet-stream";
            context.Response.Headers[KeysEndpoint.ReplicaHeader] = identity.Replica.ToString();
            context.Response.Headers[IdentityHeader] =
                $"{JournalIdentity.Format} {identity.Algorithm} {identity.Settings}";
            JournalStream.WriteEnd(context.Response.BodyWriter, await SendAsync(reader, context));
            await FlushAsync(context);
        }
        finally
        {
            system.Stop(reader);
            Volatile.Write(ref _isSending, 0);
        }
    }

    /// <returns>Why not all records were sent; null if they were.</returns>
    private async Task<string?> SendAsync(IActorRef reader, HttpContext context)
    {
        try
        {
            var answer = await replica.AskRolesAsync<object>(
                static () => new CheckpointRequest(), KeysEndpoint.RequestTimeout, context.RequestAborted);
            if (answer is CheckpointFailed failed)
            {
                return $"the replica cannot store its latest state, because {failed.Reason}";
            }

            while (true)
            {
                var page = await AskAsync<JournalReaderActor.Page>(reader, new JournalReaderActor.NextPage(), context);
                if (page.Records.Count == 0)
                {
                    return page.Damage;
                }

                page.Records.ForEach(record => JournalStream.Write(context.Response.BodyWriter, record));
                await FlushAsync(context);
            }
        }
        catch (AskTimeoutException)
        {
            return "the replica did not answer in time; try again";
        }
    }

    /// <summary>Closes the connection of a caller that has stopped reading, since it blocks other backups.</summary>
    public static async Task FlushAsync(HttpContext context)
    {
        using var timeout = new CancellationTokenSource(KeysEndpoint.RequestTimeout);
        await using var abort = timeout.Token.Register(context.Abort);
        await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
    }

    private static async Task<T> AskAsync<T>(IActorRef actor, object message, HttpContext context) =>
        // ForceYielding keeps the caller from continuing on the thread that runs the protocol's actors.
        await actor.Ask<T>(message, KeysEndpoint.RequestTimeout, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}
