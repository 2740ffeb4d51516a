using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Checks the encoded commands of one client. Permissions for all keys need no decoding, so they also work with a
/// custom state machine.
/// </summary>
/// <param name="caller">Null for an unknown token.</param>
internal sealed class CommandFilter(RemoteAccess access, Caller? caller)
{
    private const Permissions Both = Permissions.Read | Permissions.Write;

    /// <summary>Upper bounds for what a block adds to its commands: once, and for each command.</summary>
    private const int BlockHeaderBytes = 32, CommandHeaderBytes = 16;

    /// <summary>Control characters, which make the key of a probe one that no program stores.</summary>
    private static readonly byte[] AbsentEnding = [1, 2, 3, 4];

    private readonly Permissions _onAllKeys = caller?.Permissions ?? Permissions.None;
    private readonly bool _readsAnyKey = caller?.PermissionsOnAnyKey.HasFlag(Permissions.Read) == true;

    /// <summary>False until the replica has started, if the decision needs its state machine.</summary>
    public bool CanDecide => _onAllKeys.HasFlag(Both) || !_readsAnyKey || access.KnowsCommands;

    /// <summary>A quick test that allocates nothing.</summary>
    public bool AllowsAll(BatchReader block)
    {
        while (!_onAllKeys.HasFlag(Permissions.Members) && block.NextCommand())
        {
            if (IsAdministrative(block.Body))
            {
                return false;
            }
        }

        return _onAllKeys.HasFlag(Both);
    }

    /// <summary>Checks each command of a valid block.</summary>
    /// <param name="denied">Receives the commands that are denied.</param>
    /// <returns>The commands to pass on, or null if the block can be passed on as it is.</returns>
    public List<(long, ReadOnlyMemory<byte>)>? Check(BatchReader block, List<(long Sequence, Denial Denial)> denied)
    {
        var (kept, bytes, hasGrown) = (new List<(long, ReadOnlyMemory<byte>)>(), BlockHeaderBytes, false);
        var hasChanged = false;
        while (block.NextCommand())
        {
            var body = block.Body;
            if (Check(ref body) is { } denial)
            {
                denied.Add((block.Sequence, denial));
                continue;
            }

            hasChanged |= !body.Equals(block.Body);
            hasGrown |= body.Length > block.Body.Length;
            bytes += body.Length + CommandHeaderBytes;
            if (hasGrown && bytes > BatchReader.MaxBlockBytes)
            {
                // The client sends the rest again, as it does after a lost message.
                break;
            }

            kept.Add((block.Sequence, body));
        }

        return hasChanged || denied.Count > 0 ? kept : null;
    }

    /// <summary>
    /// A gateway refuses such a command from a client unless it comes as a <see cref="StoreRequest"/>.
    /// </summary>
    private static bool IsAdministrative(ReadOnlyMemory<byte> body) =>
        StoreRequest.IsOne(body.Span)
        && StoreCommandTable.Of(StoreBodies.InnerCodeOf(StoreRequest.CommandOf(body).Span)).Sender == StoreSender.Admin;

    /// <summary>Replaces the end of a probe's key. The length stays, so the rest of the encoding does too.</summary>
    private static byte[] WithAbsentKey(ReadOnlyMemory<byte> probe, string key)
    {
        var body = probe.ToArray();
        var name = Encoding.ASCII.GetBytes(key);

        // A scan has the key in both of its bounds.
        for (var rest = body.AsSpan(); rest.IndexOf(name) is var at and >= 0; rest = rest[(at + name.Length)..])
        {
            AbsentEnding.CopyTo(rest[(at + name.Length - AbsentEnding.Length)..]);
        }

        return body;
    }

    /// <param name="body">Gets the caller's <see cref="LeaseScope"/> if it needs one, or another key.</param>
    private Denial? Check(ref ReadOnlyMemory<byte> body)
    {
        if (_onAllKeys.HasFlag(Both))
        {
            return IsAdministrative(body) && !_onAllKeys.HasFlag(Permissions.Members)
                ? new Denial(Permissions.Members)
                : null;
        }

        // An empty body opens the session, which needs only the permission to read.
        if (!_readsAnyKey || body.IsEmpty)
        {
            return _readsAnyKey ? null : new Denial(Permissions.Read);
        }

        if (!caller!.HasKeyGrants || !access.IsStore || CommandDecoder.TryDecode(body) is not { } command)
        {
            return _onAllKeys.HasFlag(Permissions.Read) && access.IsRead(body) ? null : new Denial(Both);
        }

        var rules = new CommandAccess(caller, isClientPort: true);
        var denial = rules.Check(command);
        if (denial is null && ClientProbes.KeyOf(command) is { } probed && rules.CheckKeys(command) is not null)
        {
            body = WithAbsentKey(body, probed);
        }
        else if (denial is null && access.HasTotalOrder && rules.ScopeOf(command) is { } scope)
        {
            var writer = new WireWriter();
            writer.Raw(body.Span);
            LeaseScope.Write(scope, writer);
            body = writer.WrittenMemory;
        }

        return denial;
    }
}
