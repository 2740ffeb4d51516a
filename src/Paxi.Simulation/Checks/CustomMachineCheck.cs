using System.Buffers;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks a custom state machine against a reference instance, which executes each command when it first takes effect
/// anywhere and never crashes. A client's reply must be one that the reference gave while the command was in flight. No
/// command may take effect more often than it was sent without failing, and the invariant must hold after each command.
/// </summary>
/// <param name="reference">An empty state machine.</param>
/// <param name="invariant">Describes what is wrong with a state, or returns null if it is valid.</param>
internal sealed class CustomMachineCheck(IStateMachine reference, Func<IStateMachine, string?>? invariant) : Check
{
    private const string Invariant = "invariant";
    private const int MaxShownBytes = 80;

    /// <summary>How many more times each command may take effect, keyed by its digest.</summary>
    private readonly Dictionary<UInt128, int> _allowed = [];
    private readonly List<Call> _open = [];
    private readonly ArrayBufferWriter<byte> _result = new();

    public override string Name => "answers of the state machine";

    public override string Source => "Schneider, Implementing Fault-Tolerant Services (1990), section 2";

    /// <summary>Records that a client sends the command.</summary>
    /// <param name="body">The command as the state machine gets it.</param>
    /// <param name="isAnswerChecked">False if the reply lacks the bytes of the result, or may be stale.</param>
    /// <returns>A callback for the command's reply.</returns>
    public Action<Reply> Begin(ReadOnlyMemory<byte> body, bool isAnswerChecked)
    {
        var call = new Call(body, reference.IsReadOnly(body.Span));
        if (call.IsRead)
        {
            call.Results.Add(Run(body.Span));
        }
        else
        {
            _allowed[call.Digest] = _allowed.GetValueOrDefault(call.Digest) + 1;
        }

        _open.Add(call);
        return reply => End(call, reply, isAnswerChecked);
    }

    /// <summary>Executes a command on the reference when it first takes effect on any replica.</summary>
    public void Apply(UInt128 digest, byte[] body)
    {
        var result = Run(body);
        if (result is null)
        {
            Violate($"{Show(body)} takes effect on a replica, and is refused after the same commands elsewhere: "
                + "execution must depend on the state and the command alone");
        }

        Spend(digest, body);
        foreach (var call in _open.Where(call => call.IsRead || call.Digest == digest))
        {
            call.Results.Add(call.IsRead ? Run(call.Body.Span) : result);
        }

        if (invariant?.Invoke(reference) is { } wrong)
        {
            Violate(Invariant, "the state machine's own", $"after {Show(body)}: {wrong}");
        }
    }

    /// <summary>Repeats the open reads after the reference has changed without a command.</summary>
    public void RepeatReads()
    {
        foreach (var call in _open.Where(static call => call.IsRead))
        {
            call.Results.Add(Run(call.Body.Span));
        }
    }

    private void End(Call call, Reply reply, bool isAnswerChecked)
    {
        _open.Remove(call);
        if (reply.Outcome == Outcome.Failed && !call.IsRead)
        {
            Spend(call.Digest, call.Body.Span);
        }

        var answer = reply.Value ?? default;
        if (isAnswerChecked && reply.Outcome == Outcome.Done
            && !call.Results.Exists(result => result?.AsSpan().SequenceEqual(answer.Span) == true))
        {
            Violate($"{Show(call.Body.Span)} was answered with {Show(answer.Span)}; " + call.Results switch
            {
                [] => "no replica has executed it",
                [.., null] => "the decided order refuses it",
                [.., var last] => $"the decided order gives {Show(last)}",
            });
        }
    }

    private void Spend(UInt128 digest, ReadOnlySpan<byte> body)
    {
        if ((_allowed[digest] = _allowed.GetValueOrDefault(digest) - 1) < 0)
        {
            Violate($"{Show(body)} takes effect more often than it was sent, not counting the attempts that failed");
        }
    }

    /// <summary>Null when the command is refused.</summary>
    private byte[]? Run(ReadOnlySpan<byte> body)
    {
        _result.ResetWrittenCount();
        try
        {
            reference.Execute(body, _result);
            return _result.WrittenSpan.ToArray();
        }
        catch (InvalidCommandException)
        {
            return null;
        }
    }

    private static string Show(ReadOnlySpan<byte> bytes)
    {
        var shown = bytes[..Math.Min(bytes.Length, MaxShownBytes)];
        var rest = shown.Length < bytes.Length ? "…" : "";
        return shown.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? $"0x{Convert.ToHexStringLower(shown)}{rest}"
            : $"'{Encoding.ASCII.GetString(shown)}{rest}'";
    }

    private sealed class Call(ReadOnlyMemory<byte> body, bool isRead)
    {
        public ReadOnlyMemory<byte> Body => body;

        public UInt128 Digest { get; } = BatchView.DigestOf(body.Span);

        public bool IsRead => isRead;

        /// <summary>The results that are valid replies to this call.</summary>
        public List<byte[]?> Results { get; } = [];
    }
}
