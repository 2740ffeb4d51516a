using System.Buffers;
using System.IO.Pipelines;
using Paxi.Actors.Configuration;

namespace Paxi.TestKit.Histories;

/// <summary>Splits text at LF, CRLF and CR. Unlike <see cref="StreamReader"/>, it limits a line's length.</summary>
internal static class HistoryLines
{
    private static readonly StreamPipeReaderOptions Options = new(bufferSize: 256 << 10, leaveOpen: true);

    /// <param name="utf8">The text, which is read to its end.</param>
    /// <param name="take">Receives each line that is not blank, trimmed, and its number, counted from 1.</param>
    public static void Read(Stream utf8, Action<ReadOnlySpan<byte>, int> take)
    {
        var pipe = PipeReader.Create(utf8, Options);
        try
        {
            Split(pipe, take);
        }
        finally
        {
            pipe.Complete();
        }
    }

    private static void Split(PipeReader pipe, Action<ReadOnlySpan<byte>, int> take)
    {
        var number = 1;
        var followsCarriageReturn = false;
        long searched = 0;
        while (true)
        {
            var read = pipe.ReadAsync().AsTask().GetAwaiter().GetResult();
            var rest = read.Buffer;
            var reader = new SequenceReader<byte>(rest);
            reader.Advance(searched);
            while (reader.TryAdvanceToAny("\r\n"u8, advancePastDelimiter: false))
            {
                var line = rest.Slice(rest.Start, reader.Position);
                reader.TryRead(out var end);
                var endsCrLf = followsCarriageReturn && line.IsEmpty && end == '\n';
                if (!endsCrLf)
                {
                    Pass(line, number++, take);
                }

                followsCarriageReturn = end == '\r';
                rest = reader.UnreadSequence;
            }

            if (read.IsCompleted)
            {
                Pass(rest, number, take);
                return;
            }

            RequireLimit(rest, number);
            searched = rest.Length;
            pipe.AdvanceTo(rest.Start, rest.End);
        }
    }

    private static void Pass(ReadOnlySequence<byte> bytes, int number, Action<ReadOnlySpan<byte>, int> take)
    {
        RequireLimit(bytes, number);
        var line = bytes.IsSingleSegment ? bytes.FirstSpan : bytes.ToArray();
        TextFile.RequireUtf8(line, number);

        // Concatenated files have a byte-order mark at the start of each part.
        line = line.StartsWith("\uFEFF"u8) ? line[3..] : line;
        line = line.Trim(" \t"u8);
        if (!line.IsEmpty)
        {
            take(line, number);
        }
    }

    private static void RequireLimit(ReadOnlySequence<byte> line, int number)
    {
        if (line.Length > HistoryFile.LongestLine)
        {
            throw HistoryFile.TooLong(number);
        }
    }
}
