using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// Marks the Paxi.Persistence journals of a file as incomplete during a restore or an import. Each has a
/// <see cref="RestoreMarker"/> key until all keys are written. A query would otherwise treat the events that have not
/// arrived yet as deleted.
/// </summary>
internal sealed class JournalMarkers(
    CliContext context, Func<Command, Task<Reply>> send, CancellationToken cancellation)
{
    private readonly List<string> _removable = [];

    public bool HasWritten { get; private set; }

    /// <returns>The reply that stops the command; null if it may write the keys.</returns>
    public async Task<Reply?> SetAsync(ExportNeeds needs)
    {
        var text = FormattableString.Invariant($"a restore or import of {needs.Bytes} bytes has not finished");
        foreach (var prefix in needs.Journals)
        {
            var key = prefix + RestoreMarker.Name;
            var read = await SendAsync(new Get(key));
            if (read is { Outcome: not Outcome.Done, FailureKind: not FailureKind.PermissionDenied })
            {
                return read with { Outcome = Outcome.Failed, Error = $"the key {key} cannot be read: {read.Error}" };
            }

            if (read is { Outcome: Outcome.Done, Text: { } other } && other != text)
            {
                context.Error.WriteLine("warning: The restore or import of another file has not finished. "
                    + $"Paxi.Persistence refuses the journal until it has, or you delete {ValueText.Escape(key)}.");
                continue;
            }

            var reply = await SendAsync(new Set(key, text));
            HasWritten |= reply.Outcome == Outcome.Done;
            if (reply is { Outcome: Outcome.Failed, FailureKind: FailureKind.PermissionDenied })
            {
                context.Error.WriteLine($"warning: The key {ValueText.Escape(key)} cannot be written, so keep "
                    + $"persistent actors and queries stopped until this command has succeeded: {Reason(reply)}.");
            }
            else if (reply.Outcome != Outcome.Done)
            {
                return reply;
            }
            else if (needs.UnfinishedJournals.Contains(prefix))
            {
                context.Error.WriteLine("warning: The file was saved during a restore or an import, so it may lack "
                    + $"events. Paxi.Persistence refuses them until you delete the key {ValueText.Escape(key)}.");
            }
            else
            {
                _removable.Add(key);
            }
        }

        return null;
    }

    /// <returns>The reply that stops the command; null if it has finished.</returns>
    public async Task<Reply?> RemoveAsync()
    {
        foreach (var key in _removable)
        {
            if (await SendAsync(new Delete(key)) is { Outcome: not Outcome.Done } reply)
            {
                return reply with { Error = $"the key {key} may still exist: {reply.Error}" };
            }
        }

        return null;
    }

    private static string Reason(Reply reply) => ValueText.Escape(reply.Error ?? "");

    private Task<Reply> SendAsync(KeyCommand command) => RepeatedWrite.SendAsync(() => send(command), cancellation);
}
