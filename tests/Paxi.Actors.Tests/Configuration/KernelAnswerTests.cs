using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Configuration;

/// <summary>What is made of the kernel's errors and bounds.</summary>
public sealed class KernelAnswerTests
{
    [Theory]
    [InlineData(5)]
    [InlineData(24)]
    [InlineData(28)]
    [InlineData(30)]
    public void A_broken_full_or_read_only_disk_is_not_taken_for_another_process(int error) =>
        Assert.False(JournalDirectory.IsLockedByAnother(new IOException("", error)));

    [Theory]
    [InlineData(212_992, 0)]
    [InlineData(4 << 20, 4 << 20)]
    public void A_buffer_that_the_kernel_would_cut_is_left_to_it(long cap, int set) => Assert.Equal(set, SocketSettings.BufferBytes(4 << 20, cap));
}
